import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** The three Kafka containers of Testcontainers for Java. */
public class Modules {
    static DockerImageName inPlaceOf(String image) {
        return DockerImageName.parse("millrace").asCompatibleSubstituteFor(image);
    }

    static void use(String name, String servers) throws Exception {
        if (new ProcessBuilder("./round-trip", name, servers).inheritIO().start().waitFor() != 0)
            throw new AssertionError(name);
    }

    @SuppressWarnings("deprecation")
    public static void main(String[] arguments) throws Exception {
        DockerImageName confluent = inPlaceOf("confluentinc/cp-kafka");
        try (var kafka = new KafkaContainer(inPlaceOf("apache/kafka"))) {
            kafka.start();
            use("java, apache", kafka.getBootstrapServers());
        }
        try (var kafka = new ConfluentKafkaContainer(confluent)) {
            kafka.start();
            use("java, confluent", kafka.getBootstrapServers());
        }
        try (var kafka = new org.testcontainers.containers.KafkaContainer(confluent)) {
            kafka.start();
            use("java, zookeeper", kafka.getBootstrapServers());
        }
    }
}
