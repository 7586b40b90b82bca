package example;

import java.security.Security;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.scheduling.annotation.EnableScheduling;

/** Runs the publisher, the subscriber, or both. Spring's profiles of those names choose. */
@SpringBootApplication
@EnableScheduling
public class Application {
    public static void main(String[] args) {
        // Containers can swap their addresses when they restart. Java would remember the old
        // address for 30 seconds, and an unknown name for 10.
        Security.setProperty("networkaddress.cache.ttl", "1");
        Security.setProperty("networkaddress.cache.negative.ttl", "1");
        SpringApplication.run(Application.class, args);
    }
}
