package millrace.clients;

import static millrace.clients.Support.*;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.kafka.clients.producer.*;

/**
 * A producer that another program drives. The arguments are the brokers and key=value settings.
 * Each input line is a record, `number partition key value`. Each output line is a result, `number
 * partition offset` or `number error`. It exits when the input has ended and all results are out.
 */
final class Sender {
    private Sender() { }

    public static void main(String[] args) throws Exception {
        bootstrap = args[1];
        Object[] settings = new Object[2 * (args.length - 2)];
        for (int i = 2; i < args.length; i++)
            System.arraycopy(args[i].split("=", 2), 0, settings, 2 * (i - 2), 2);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        try (Producer<byte[], byte[]> producer = producer(settings)) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                String[] words = line.split(" ", 4);
                producer.send(new ProducerRecord<>(args[0], Integer.parseInt(words[1]),
                    bytes(words[2]), bytes(words[3])), (metadata, error) -> tell(words[0], metadata,
                                                                              error));
            }
        }
    }

    private static void tell(String number, RecordMetadata metadata, Exception error) {
        String what = error != null ? error.toString().replace('\n', ' ')
                                    : metadata.partition() + " " + metadata.offset();
        synchronized (System.out) {
            System.out.println(number + " " + what);
            System.out.flush();
        }
    }
}
