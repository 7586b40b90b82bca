package millrace.orders;

import java.util.stream.Stream;
import org.apache.kafka.clients.admin.NewTopic;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.TopicBuilder;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.ContainerProperties.AckMode;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.util.backoff.FixedBackOff;

/** Templates with and without transactions; containers with manual or transactional commits. */
@Configuration
class Factories {
    /** Each topic has one partition, so that its records are ordered. */
    @Bean
    KafkaAdmin.NewTopics topics(@Value("${name}") String name) {
        return new KafkaAdmin.NewTopics(Stream.of("-in", "-out", "-manual", "-manual-dlt", "-work")
            .map(end -> TopicBuilder.name(name + end).partitions(1).build())
            .toArray(NewTopic[]::new));
    }

    @Bean
    @Primary
    KafkaTemplate<String, String> template(ProducerFactory<String, String> producers) {
        return new KafkaTemplate<>(producers);
    }

    @Bean
    KafkaTemplate<String, String> transactions(ProducerFactory<String, String> producers,
                                               @Value("${name}") String name) {
        DefaultKafkaProducerFactory<String, String> own =
            new DefaultKafkaProducerFactory<>(producers.getConfigurationProperties());
        own.setTransactionIdPrefix(name);
        return new KafkaTemplate<>(own);
    }

    private static ConcurrentKafkaListenerContainerFactory<String, String> containers(
            ConsumerFactory<String, String> consumers) {
        ConcurrentKafkaListenerContainerFactory<String, String> out =
            new ConcurrentKafkaListenerContainerFactory<>();
        out.setConsumerFactory(consumers);
        return out;
    }

    /** A record that fails twice goes to the dead-letter topic. */
    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> manual(
            ConsumerFactory<String, String> consumers, KafkaTemplate<String, String> template) {
        ConcurrentKafkaListenerContainerFactory<String, String> out = containers(consumers);
        out.getContainerProperties().setAckMode(AckMode.MANUAL_IMMEDIATE);
        DefaultErrorHandler errors = new DefaultErrorHandler(
            new DeadLetterPublishingRecoverer(template), new FixedBackOff(50, 1));
        errors.setCommitRecovered(true);
        out.setCommonErrorHandler(errors);
        return out;
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> transactional(
            ConsumerFactory<String, String> consumers,
            @Qualifier("transactions") KafkaTemplate<String, String> transactions) {
        ConcurrentKafkaListenerContainerFactory<String, String> out = containers(consumers);
        out.getContainerProperties().setKafkaAwareTransactionManager(
            new KafkaTransactionManager<>(transactions.getProducerFactory()));
        return out;
    }
}
