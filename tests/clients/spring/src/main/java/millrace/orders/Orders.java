package millrace.orders;

import java.time.Duration;
import java.util.List;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.DltHandler;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.KafkaOperations;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.support.Acknowledgment;

/**
 * Uses Spring Kafka's features for reliable processing; Factories sets them up. Topic names start
 * with the application's `name`. The prefix of a value chooses how its processing fails. Commands
 * on standard input: "send TOPIC VALUE …", "together TOPIC VALUE …" in a transaction, and "restart"
 * for all listeners.
 */
@SpringBootApplication
public class Orders implements CommandLineRunner {
    private final KafkaTemplate<String, String> template;
    private final KafkaTemplate<String, String> transactions;
    private final KafkaListenerEndpointRegistry listeners;
    private final Set<String> failed = ConcurrentHashMap.newKeySet();

    public Orders(KafkaTemplate<String, String> template,
                  @Qualifier("transactions") KafkaTemplate<String, String> transactions,
                  KafkaListenerEndpointRegistry listeners) {
        this.template = template;
        this.transactions = transactions;
        this.listeners = listeners;
    }

    public static void main(String[] args) {
        SpringApplication.run(Orders.class, args);
    }

    private static void say(String what, ConsumerRecord<String, String> rec) {
        System.out.printf("%s %d %s%n", what, rec.offset(), rec.value());
    }

    /** "once…" fails the first time that it is seen in this group, "never…" each time. */
    private void fail(String group, String value) {
        if (value.startsWith("never") || value.startsWith("once") && failed.add(group + value))
            throw new IllegalStateException(value);
    }

    /** "later…" gets a nack the first time; "hold…" is never acknowledged. */
    @KafkaListener(topics = "${name}-manual", groupId = "${name}-manual",
                   containerFactory = "manual")
    public void acknowledge(ConsumerRecord<String, String> rec, Acknowledgment ack) {
        say("MANUAL", rec);
        fail("manual", rec.value());
        if (rec.value().startsWith("later") && failed.add(rec.value()))
            ack.nack(Duration.ofMillis(100));
        else if (!rec.value().startsWith("hold"))
            ack.acknowledge();
    }

    /** Copies to another topic exactly once. A record sent before a failure is aborted. */
    @KafkaListener(topics = "${name}-in", groupId = "${name}-in",
                   containerFactory = "transactional")
    public void copy(ConsumerRecord<String, String> rec) {
        say("COPY", rec);
        transactions.send(rec.topic().replace("-in", "-out"), rec.value());
        fail("in", rec.value());
    }

    @KafkaListener(topics = "${name}-out", groupId = "${name}-out")
    public void copied(ConsumerRecord<String, String> rec) {
        System.out.println("OUT " + rec.value());
    }

    @RetryableTopic(attempts = "3", backOff = @BackOff(delay = 200), kafkaTemplate = "template")
    @KafkaListener(topics = "${name}-work", groupId = "${name}-work")
    public void work(ConsumerRecord<String, String> rec) {
        System.out.println("WORK " + rec.topic() + " " + rec.value());
        fail("work", rec.value());
    }

    @DltHandler
    @KafkaListener(topics = "${name}-manual-dlt", groupId = "${name}-dead")
    public void dead(ConsumerRecord<String, String> rec) {
        System.out.println("DEAD " + rec.topic() + " " + rec.value());
    }

    @Override
    public void run(String... args) {
        System.out.println("READY");
        Scanner lines = new Scanner(System.in);
        while (lines.hasNextLine()) {
            List<String> words = List.of(lines.nextLine().split(" "));
            if (words.get(0).equals("send"))
                send(template, words);
            else if (words.get(0).equals("together"))
                together(words);
            else
                restart();
        }
        System.exit(0);
    }

    private static void send(KafkaOperations<String, String> with, List<String> words) {
        for (String value : words.subList(2, words.size()))
            with.send(words.get(1), value).join();
    }

    private void restart() {
        listeners.stop();
        listeners.start();
    }

    private void together(List<String> words) {
        try {
            transactions.executeInTransaction(inside -> {
                send(inside, words);
                fail("", words.get(words.size() - 1));
                return null;
            });
            System.out.println("COMMITTED");
        } catch (IllegalStateException err) {
            System.out.println("ABORTED");
        }
    }
}
