import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A producer and consumers of numbers, which are restarted with other addresses. Each line of the
 * input is "producer BOOTSTRAP" or "consumer BOOTSTRAP". It starts that client, or stops it if it
 * runs. Any error ends the program.
 *
 * <p>Arguments: topic, group.
 */
public final class Numbers {
    private static long sent;

    private Numbers() { }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        Map<String, AtomicBoolean> running = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            AtomicBoolean old = running.remove(line);
            if (old != null) {
                old.set(false);
                continue;
            }
            AtomicBoolean runs = new AtomicBoolean(true);
            String[] words = line.split(" ");
            running.put(line, runs);
            new Thread(() -> {
                if (words[0].equals("producer"))
                    produce(words[1], args[0], runs);
                else
                    consume(words[1], args[0], args[1], runs);
                System.out.println("STOPPED " + words[0]);
            }).start();
        }
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    private static void produce(String bootstrap, String topic, AtomicBoolean runs) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        try (var producer =
                 new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (; runs.get(); sent++) {
                String key = "java-" + sent % 4, number = Long.toString(sent / 4);
                producer.send(new ProducerRecord<>(topic, key, number), (where, error) -> {
                    if (error != null)
                        fail(error);
                    System.out.println("SENT " + key + " " + number);
                });
                Thread.sleep(10);
            }
        } catch (InterruptedException error) {
            fail(error);
        }
    }

    /** It commits by itself now and then, and when it is closed. */
    private static void consume(String bootstrap, String topic, String group, AtomicBoolean runs) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group,
                                              "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(),
                                                new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (runs.get())
                for (ConsumerRecord<String, String> it : consumer.poll(Duration.ofMillis(100)))
                    System.out.println("READ " + it.key() + " " + it.value());
        }
    }
}
