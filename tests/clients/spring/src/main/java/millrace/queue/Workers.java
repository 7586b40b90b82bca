package millrace.queue;

import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ShareKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultShareConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties.ShareAckMode;
import org.springframework.kafka.support.ShareAcknowledgment;

/**
 * Two listeners of a share group. Each word on standard input becomes a record, and says what the
 * listener does with it. Each delivery is printed with its count.
 */
@SpringBootApplication
public class Workers {
    public static void main(String[] args) {
        SpringApplication.run(Workers.class, args);
    }

    @Bean
    static ShareKafkaListenerContainerFactory<String, String> shareFactory(
            @Value("${spring.kafka.bootstrap-servers}") String bootstrap) {
        var consumers = new DefaultShareConsumerFactory<String, String>(
            Map.<String, Object>of("bootstrap.servers", bootstrap,
                "key.deserializer", StringDeserializer.class,
                "value.deserializer", StringDeserializer.class));
        var factory = new ShareKafkaListenerContainerFactory<>(consumers);
        factory.getContainerProperties().setShareAckMode(ShareAckMode.MANUAL);
        return factory;
    }

    @KafkaListener(topics = "${topic}", groupId = "${group}", containerFactory = "shareFactory",
        concurrency = "2")
    public void onRecord(ConsumerRecord<String, String> rec, ShareAcknowledgment answer) {
        System.out.println("GOT " + rec.value() + " " + rec.deliveryCount().get());
        switch (rec.value()) {
            case "release" -> answer.release();
            case "reject" -> answer.reject();
            default -> answer.acknowledge();
        }
    }

    @Bean
    CommandLineRunner sender(KafkaTemplate<String, String> template,
            @Value("${topic}") String topic) {
        return args -> {
            System.out.println("READY");
            new Scanner(System.in).forEachRemaining(word -> template.send(topic, word));
            System.exit(0);
        };
    }
}
