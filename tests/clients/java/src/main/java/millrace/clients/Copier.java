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
 * Exactly once, as Kafka's documentation has it: members of a group copy what they are given into
 * another topic, in transactions that hold the group's offsets, too. Some are aborted, some
 * producers are replaced in the middle of one, and try to commit it afterwards.
 *
 * Arguments: brokers, source, target, group, seed, key=value settings of the consumers. Goes on
 * until its input ends. A line of its output is `committed`, `aborted`, `fenced`, or `failed` or
 * `wrong` and why.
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
        System.exit(0); /* whatever a producer still waits for */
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
        if (disturbed) /* whoever has the partitions now begins where we began */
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

    /** One that timed out may only be asked for again. */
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

    /** What the former producer had not committed may not come any more. */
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
        } catch (KafkaException | IllegalStateException err) { /* another one finds out */
            producer.close(Duration.ZERO);
            producer = null;
        }
        rewind();
    }

    /** Back to what is committed, for everything that is ours. */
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
            } catch (KafkaException | IllegalStateException err) { /* or no longer ours */
                tell("failed " + err);
            }
        }
    }
}
