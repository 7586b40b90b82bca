import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Produced;

/**
 * The word count of Kafka Streams' introduction, exactly once. Every update of a count is written,
 * so that a reader can check that it grows by one each time. Error handling has its default
 * settings: an error that the client cannot recover from ends the program.
 *
 * <p>Arguments: bootstrap, application id, topic of lines, topic of counts, folder for the state.
 * A topic of labels may follow. The program then uses the streams protocol, runs two instances, and
 * joins each count with its word's label, into the topic "labelled".
 */
public final class WordCount {
    private WordCount() { }

    public static void main(String[] args) {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, Long> counts = builder.<String, String>stream(args[2])
            .flatMapValues(line -> List.of(line.split(" ")))
            .groupBy((key, word) -> word)
            .count()
            .toStream();
        counts.to(args[3], Produced.with(Serdes.String(), Serdes.Long()));
        Properties p = settings(args);
        if (args.length > 5) {
            counts.join(builder.<String, String>table(args[5]), (count, label) -> label + count)
                .to("labelled");
            p.put(StreamsConfig.GROUP_PROTOCOL_CONFIG, "streams");
            start(builder, p, args[4] + "-other");
        } else {
            p.put(StreamsConfig.consumerPrefix("session.timeout.ms"), 6000);
            p.put(StreamsConfig.consumerPrefix("heartbeat.interval.ms"), 500);
        }
        start(builder, p, args[4]);
    }

    private static void start(StreamsBuilder builder, Properties p, String folder) {
        p.put(StreamsConfig.STATE_DIR_CONFIG, folder);
        KafkaStreams streams = new KafkaStreams(builder.build(), p);
        streams.setStateListener((now, before) -> {
            System.out.println("STATE " + now);
            if (now == KafkaStreams.State.ERROR)
                Runtime.getRuntime().halt(1);
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }

    private static Properties settings(String[] args) {
        Properties p = new Properties();
        p.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, args[0]);
        p.put(StreamsConfig.APPLICATION_ID_CONFIG, args[1]);
        p.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        p.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        p.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        p.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
        p.put(StreamsConfig.NUM_STREAM_THREADS_CONFIG, 2);
        p.put(StreamsConfig.consumerPrefix("auto.offset.reset"), "earliest");
        return p;
    }
}
