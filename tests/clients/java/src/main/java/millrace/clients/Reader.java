package millrace.clients;

import static millrace.clients.Support.*;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;

/**
 * Reads partition 0 until it gets a certain value. The arguments are the topic, the brokers, the
 * first offset and that value.
 */
final class Reader {
    private Reader() { }

    public static void main(String[] args) {
        bootstrap = args[1];
        TopicPartition partition = new TopicPartition(args[0], 0);
        try (Consumer<byte[], byte[]> consumer = consumer()) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, Long.parseLong(args[2]));
            while (true)
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100)))
                    if (Arrays.equals(record.value(), bytes(args[3])))
                        return;
        }
    }
}
