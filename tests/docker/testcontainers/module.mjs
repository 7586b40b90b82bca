// Testcontainers for Node. It reads the image's tag as a version of Confluent's image.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { KafkaContainer } from "@testcontainers/kafka";

async function use(name, container, port, ...options) {
  const started = await container.start();
  // Version 12 of the module does not wait for the broker. docs/container.md has this line.
  while ((await started.exec("docker-healthcheck")).exitCode !== 0) await setTimeout(100);
  const servers = `${started.getHost()}:${started.getMappedPort(port)}`;
  execFileSync("./round-trip", [name, servers, ...options], { stdio: "inherit" });
  await started.stop();
}

await use("node, zookeeper", new KafkaContainer("millrace:7.9.0"), 9093);
await use("node", new KafkaContainer("millrace:8.0.0"), 9093);

execFileSync("sh", ["-ec", `
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key.pem -out node.pem \
      -addext subjectAltName=IP:127.0.0.1
  openssl pkcs12 -export -inkey key.pem -in node.pem -passout pass:store -out node.pfx`]);
const secure = new KafkaContainer("millrace:8.0.0").withSaslSslListener({
  port: 9096,
  sasl: { mechanism: "SCRAM-SHA-512", user: { name: "app", password: "secret" } },
  keystore: { content: readFileSync("node.pfx"), passphrase: "store" },
});
await use("node, sasl", secure, 9096, "-Xsecurity.protocol=SASL_SSL", "-Xssl.ca.location=node.pem",
  "-Xsasl.mechanism=SCRAM-SHA-512", "-Xsasl.username=app", "-Xsasl.password=secret");
