package millrace.clients;

import static millrace.clients.Support.*;

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;

/**
 * Exactly-once copying, as in Kafka's documentation. Group members copy records to another topic,
 * in transactions that also commit the group's offsets. Some transactions are aborted. Some
 * producers are replaced during a transaction, and then try to commit it.
 *
 * Arguments: brokers, source, target, group, seed, key=value settings of the consumers. The program
 * runs until its input ends. Each output line is `committed`, `aborted`, `fenced`, or `failed` or
 * `wrong` with a reason.
 */
final class Copier extends Thread {
    private static final int MEMBERS = 2;
    private static final long TRANSACTION_MS = 200;
    private static final double REPLACED = 0.05, ABORTED = 0.15;
    private static volatile boolean stopping;

    private final String source, target, id;
    private final Random random;
    private final Consumer<byte[], byte[]> consumer;
    private Producer<byte[], byte[]> producer;
    private boolean disturbed;

    private Copier(String[] args, int number) {
        source = args[1];
        target = args[2];
        id = args[2] + "-java-" + number;
        random = new Random(Long.parseLong(args[4]) * MEMBERS + number);
        Object[] settings = new Object[2 * (args.length - 5) + 4];
        for (int i = 5; i < args.length; i++)
            System.arraycopy(args[i].split("=", 2), 0, settings, 2 * (i - 5), 2);
        System.arraycopy(new Object[] {"group.id", args[3], "isolation.level", "read_committed"}, 0,
            settings, settings.length - 4, 4);
        consumer = consumer(settings);
    }

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        List<Copier> members = new ArrayList<>();
        for (int i = 0; i < MEMBERS; i++)
            members.add(new Copier(args, i));
        for (Copier member : members)
            member.start();
        while (System.in.read() >= 0)
            continue;
        stopping = true;
        for (Copier member : members)
            member.join();
        System.exit(0); /* even if a producer is still waiting */
    }

    private static synchronized void tell(String what) {
        System.out.println(what.replace('\n', ' '));
        System.out.flush();
    }

    @Override
    public void run() {
        consumer.subscribe(List.of(source), new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> gone) {
                disturbed = true;
            }

            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> mine) { }
        });
        while (!stopping) {
            try {
                if (producer == null)
                    producer = started();
                transaction();
            } catch (KafkaException err) {
                tell("failed " + err);
                recover();
            }
        }
        consumer.close();
    }

    private Producer<byte[], byte[]> started() {
        Producer<byte[], byte[]> out = producer("transactional.id", id, "transaction.timeout.ms",
            10000, "request.timeout.ms", 3000, "delivery.timeout.ms", 9000, "max.block.ms", 10000,
            "reconnect.backoff.ms", 20, "reconnect.backoff.max.ms", 200);
        try {
            out.initTransactions();
            return out;
        } catch (KafkaException err) {
            out.close(Duration.ZERO);
            throw err;
        }
    }

    private void transaction() {
        List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
        long end = System.nanoTime() + TRANSACTION_MS * 1_000_000;
        disturbed = false;
        while (System.nanoTime() < end)
            consumer.poll(Duration.ofMillis(50)).forEach(records::add);
        if (disturbed) /* after a rebalance, the new owners start at the committed offsets */
            rewind();
        if (disturbed || records.isEmpty())
            return;
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        producer.beginTransaction();
        for (ConsumerRecord<byte[], byte[]> r : records) {
            producer.send(new ProducerRecord<>(target, r.partition(), r.key(), r.value()));
            offsets.put(new TopicPartition(source, r.partition()),
                new OffsetAndMetadata(r.offset() + 1));
        }
        producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
        double chance = random.nextDouble();
        if (chance < REPLACED) {
            replace();
        } else if (chance < ABORTED) {
            producer.abortTransaction();
            tell("aborted");
            rewind();
        } else {
            commit(producer);
            tell("committed");
        }
    }

    /** After a commit times out, the only call allowed is another commit. */
    private static void commit(Producer<byte[], byte[]> producer) {
        while (true) {
            try {
                producer.commitTransaction();
                return;
            } catch (TimeoutException late) {
                if (stopping)
                    throw late;
            }
        }
    }

    /** Starts a new producer. The commit of the former one must then fail. */
    private void replace() {
        try (Producer<byte[], byte[]> former = producer) {
            former.flush();
            producer = null;
            producer = started();
            commit(former);
            tell("wrong " + id + " committed after its successor had begun");
        } catch (KafkaException err) {
            tell("fenced");
        }
        rewind();
    }

    private void recover() {
        try {
            if (producer != null)
                producer.abortTransaction();
        } catch (KafkaException | IllegalStateException err) { /* a new producer will end it */
            producer.close(Duration.ZERO);
            producer = null;
        }
        rewind();
    }

    /** Seeks to the committed offset in every assigned partition. */
    private void rewind() {
        while (!stopping) {
            try {
                Set<TopicPartition> mine = consumer.assignment();
                Map<TopicPartition, OffsetAndMetadata> committed =
                    consumer.committed(mine, Duration.ofSeconds(5));
                for (TopicPartition part : mine)
                    consumer.seek(part, committed.get(part) == null ? 0
                                                                    : committed.get(part).offset());
                return;
            } catch (KafkaException | IllegalStateException err) { /* or a partition was lost */
                tell("failed " + err);
            }
        }
    }
}
