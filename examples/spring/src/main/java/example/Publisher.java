package example;

import org.apache.kafka.clients.producer.RecordMetadata;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.annotation.Profile;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Sends five numbered orders a second, and logs each one when the cluster has acknowledged it. */
@Component
@Profile("publisher")
class Publisher {
    private static final Logger log = LoggerFactory.getLogger(Publisher.class);

    private final KafkaTemplate<String, String> kafka;
    private long number;

    Publisher(KafkaTemplate<String, String> kafka) {
        this.kafka = kafka;
    }

    @Scheduled(fixedDelay = 200)
    void publish() {
        number++;
        String order = "order-" + number;
        // Records with the same key go to the same partition, and so stay in order.
        String customer = "customer-" + number % 20;
        kafka.send("orders", customer, order).whenComplete((result, error) -> {
            if (error != null) {
                log.error("could not send {}", order, error);
                return;
            }
            RecordMetadata sent = result.getRecordMetadata();
            log.info("sent {}: partition {}, offset {}", order, sent.partition(), sent.offset());
        });
    }
}
