package example;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.annotation.Profile;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.stereotype.Component;

/** Logs each order. Spring commits an offset only after the listener has returned. */
@Component
@Profile("subscriber")
class Subscriber {
    private static final Logger log = LoggerFactory.getLogger(Subscriber.class);

    @KafkaListener(topics = "orders")
    void receive(ConsumerRecord<String, String> order) {
        log.info("received {}: partition {}, offset {}",
                order.value(), order.partition(), order.offset());
    }
}
