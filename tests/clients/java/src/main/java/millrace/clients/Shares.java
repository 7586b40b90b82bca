package millrace.clients;

import static millrace.clients.Support.*;
import static org.apache.kafka.clients.consumer.AcknowledgeType.*;

import java.time.Duration;
import java.util.*;
import java.util.function.BiConsumer;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The share consumer (KIP-932). Version 3 clients lack it. */
final class Shares {
    private static final Duration POLL = Duration.ofMillis(50);
    private static final Object[] EXPLICIT = {"share.acknowledgement.mode", "explicit"};

    private Shares() { }

    static void addTo(Map<String, Scenarios.Scenario> all) {
        all.put("share_members_get_each_record_once", Shares::eachOnce);
        all.put("share_released_records_come_again_up_to_the_limit", Shares::released);
        all.put("share_lock_ends_unless_it_is_renewed", Shares::locks);
        all.put("share_read_committed_leaves_out_aborted_records", Shares::committed);
        all.put("share_admin_client", Shares::adminClient);
    }

    private static String group(String... pairs) throws Exception {
        String group = unique("queue");
        List<AlterConfigOp> ops = new ArrayList<>();
        ops.add(set("share.auto.offset.reset", "earliest"));
        for (int i = 0; i < pairs.length; i += 2)
            ops.add(set(pairs[i], pairs[i + 1]));
        ConfigResource resource = new ConfigResource(ConfigResource.Type.GROUP, group);
        admin.incrementalAlterConfigs(Map.of(resource, ops)).all().get();
        return group;
    }

    private static AlterConfigOp set(String name, String value) {
        return new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
    }

    private static ShareConsumer<String, String> member(String group, String topic,
            Object... pairs) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap,
            "group.id", group, "fetch.max.wait.ms", 100));
        for (int i = 0; i < pairs.length; i += 2)
            config.put((String) pairs[i], pairs[i + 1]);
        ShareConsumer<String, String> member =
            new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        member.subscribe(List.of(topic));
        return member;
    }

    private static void commit(ShareConsumer<String, String> member) {
        member.commitSync().values().forEach(err -> check(err.isEmpty(), "refused: " + err));
    }

    /** Takes `count` deliveries, and returns each as "value/delivery count", sorted. */
    private static List<String> work(ShareConsumer<String, String> member, int count,
            BiConsumer<ShareConsumer<String, String>, ConsumerRecord<String, String>> answer)
            throws Exception {
        List<String> out = new ArrayList<>();
        await(count + " deliveries", () -> {
            for (ConsumerRecord<String, String> rec : member.poll(POLL)) {
                out.add(rec.value() + "/" + rec.deliveryCount().get());
                answer.accept(member, rec);
            }
            commit(member);
            return out.size() >= count;
        });
        Collections.sort(out);
        return out;
    }

    private static void awaitLag(String group, long wanted) throws Exception {
        await("a lag of " + wanted, () -> admin
            .listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec())).all().get()
            .get(group).values().stream()
            .mapToLong(info -> info == null ? -1 : info.lag().orElse(-1L)).sum() == wanted);
    }

    private static void eachOnce() throws Exception {
        String topic = newTopic(2), group = group();
        List<ShareConsumer<String, String>> members = new ArrayList<>();
        List<String> got = new ArrayList<>();
        Set<Object> busy = new HashSet<>();
        for (int i = 0; i < 3; i++)
            members.add(member(group, topic, "share.acquire.mode", "record_limit",
                "max.poll.records", 10));
        int[] sent = {0};
        await("work for three members on two partitions", () -> {
            if (busy.size() < 3 && got.size() == sent[0]) {
                produceTo(topic, 2, 100);
                sent[0] += 200;
            }
            for (ShareConsumer<String, String> member : members) {
                ConsumerRecords<String, String> records = member.poll(Duration.ofMillis(5));
                check(records.count() <= 10, "more than max.poll.records");
                records.forEach(rec -> got.add(rec.partition() + "@" + rec.offset()));
                records.forEach(rec -> busy.add(member));
            }
            return busy.size() == 3 && got.size() >= sent[0];
        });
        members.forEach(Shares::commit);
        members.forEach(ShareConsumer::close);
        check(got.size() == sent[0] && new HashSet<>(got).size() == sent[0], "a record twice");
    }

    private static void released() throws Exception {
        String topic = newTopic(1), group = group("share.delivery.count.limit", "3");
        produceTo(topic, 1, 3);
        try (ShareConsumer<String, String> member = member(group, topic, EXPLICIT)) {
            List<String> got = work(member, 5, (m, rec) ->
                m.acknowledge(rec, List.of(ACCEPT, RELEASE, REJECT).get((int) rec.offset())));
            check(got.equals(List.of("0-0/1", "0-1/1", "0-1/2", "0-1/3", "0-2/1")), "got " + got);
            produceTo(topic, 1, 1);
            got = work(member, 1, ShareConsumer::acknowledge);
            check(got.equals(List.of("0-0/1")), "then got " + got);
        }
    }

    /** One member renews its record all the time. The other one stops polling. */
    private static void locks() throws Exception {
        String topic = newTopic(1), group = group("share.record.lock.duration.ms", "2000");
        Object[] single = {"share.acknowledgement.mode", "explicit", "max.poll.records", 1,
            "share.acquire.mode", "record_limit"};
        produceTo(topic, 1, 1);
        try (ShareConsumer<String, String> slow = member(group, topic, single)) {
            List<String> got = work(slow, 1, (m, rec) -> m.acknowledge(rec, RENEW));
            check(got.equals(List.of("0-0/1")), "got " + got);
            check(slow.acquisitionLockTimeoutMs().equals(Optional.of(2000)), "the lock's time");
            produceTo(topic, 1, 1);
            // The counts need not be 1 and 2. The client of `slow` may fetch this record ahead
            // while it renews its own, which counts as a delivery. cluster_acquire holds the exact
            // counts, with members that send single requests.
            int deliveries = 0;
            try (ShareConsumer<String, String> stuck = member(group, topic, single);
                 ShareConsumer<String, String> other = member(group, topic, single)) {
                for (ShareConsumer<String, String> member : List.of(stuck, other)) {
                    List<ConsumerRecord<String, String>> taken = new ArrayList<>();
                    await("the second record", () -> {
                        slow.poll(POLL).forEach(rec -> slow.acknowledge(rec, RENEW));
                        commit(slow);
                        member.poll(POLL).forEach(taken::add);
                        return !taken.isEmpty();
                    });
                    int count = taken.get(0).deliveryCount().get();
                    check(taken.size() == 1 && taken.get(0).offset() == 1 && count > deliveries,
                        "" + taken);
                    deliveries = count;
                }
            }
        }
    }

    private static void committed() throws Exception {
        String topic = newTopic(1), group = group("share.isolation.level", "read_committed");
        try (Producer<byte[], byte[]> producer = producer("transactional.id", unique("txn"))) {
            producer.initTransactions();
            for (String value : List.of("a", "aborted", "b")) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(topic, bytes(value))).get();
                if (value.equals("aborted"))
                    producer.abortTransaction();
                else
                    producer.commitTransaction();
            }
        }
        try (ShareConsumer<String, String> member = member(group, topic)) {
            List<String> got = work(member, 2, (m, rec) -> { });
            check(got.equals(List.of("a/1", "b/1")), "got " + got);
        }
    }

    private static void adminClient() throws Exception {
        String topic = newTopic(1), group = group();
        TopicPartition part = new TopicPartition(topic, 0);
        produceTo(topic, 1, 4);
        try (ShareConsumer<String, String> member = member(group, topic)) {
            work(member, 4, (m, rec) -> { });
            ShareGroupDescription told =
                admin.describeShareGroups(List.of(group)).all().get().get(group);
            check(told.members().iterator().next().assignment().topicPartitions()
                .equals(Set.of(part)), "described " + told);
            check(admin.listGroups(ListGroupsOptions.forShareGroups()).all().get().stream()
                .anyMatch(one -> one.groupId().equals(group)), "not listed");
            expect(GroupNotEmptyException.class,
                () -> admin.deleteShareGroups(List.of(group)).all().get());
        }
        awaitLag(group, 0);
        admin.alterShareGroupOffsets(group, Map.of(part, 3L)).all().get();
        awaitLag(group, 1);
        try (ShareConsumer<String, String> member = member(group, topic)) {
            List<String> got = work(member, 1, (m, rec) -> { });
            check(got.equals(List.of("0-3/1")), "after the reset got " + got);
        }
        admin.deleteShareGroupOffsets(group, Set.of(topic)).all().get();
        admin.deleteShareGroups(List.of(group)).all().get();
    }
}
