// Publishes or subscribes to numbered orders, until Ctrl-C: node orders.js publish|subscribe
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import kafkajs from "kafkajs";

const TOPIC = "orders-node";
const GROUP = "billing-node";

/** @returns {kafkajs.Kafka} */
function connect() {
  const {
    KAFKA_SERVERS: servers = "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094",
    KAFKA_USER: username,
    KAFKA_PASSWORD: password = "",
    KAFKA_CA_FILE: authority = "",
  } = process.env;
  /** @type {kafkajs.KafkaConfig} */
  const config = { brokers: servers.split(","), logLevel: kafkajs.logLevel.WARN };
  if (username) {
    config.ssl = { ca: readFileSync(authority) };
    config.sasl = { mechanism: "scram-sha-512", username, password };
  }
  return new kafkajs.Kafka(config);
}

/**
 * KafkaJS retries most errors itself, but gives up if a broker dies during a login.
 * @template T
 * @param {() => Promise<T>} attempt
 * @returns {Promise<T>}
 */
async function untilDone(attempt) {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      console.error(`trying again after ${error}`);
      await sleep(1000);
    }
  }
}

/** @returns {Promise<void>} */
async function publish() {
  const producer = connect().producer({
    idempotent: true, // A retry then makes no duplicate.
    retry: { retries: Number.MAX_SAFE_INTEGER, maxRetryTime: 2000 },
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner, // It is the same as Java's.
  });
  await producer.connect();
  let running = true;
  process.once("SIGINT", () => {
    running = false;
  });
  for (let number = 1; running; number++) {
    // Records with the same key go to the same partition, and so stay in order.
    const order = { key: `customer-${number % 20}`, value: `order-${number}` };
    // -1 is "all": wait until the record is on the disks of all in-sync replicas.
    const [sent] = await untilDone(() =>
      producer.send({ topic: TOPIC, messages: [order], acks: -1 }),
    );
    console.log(`sent ${order.value}: partition ${sent.partition}, offset ${sent.baseOffset}`);
    await sleep(200);
  }
  await producer.disconnect();
}

/** @type {kafkajs.EachMessageHandler} */
async function eachMessage({ partition, message }) {
  console.log(`received ${message.value}: partition ${partition}, offset ${message.offset}`);
}

/** @returns {Promise<void>} */
async function subscribe() {
  // The members of a group share the partitions.
  const consumer = connect().consumer({ groupId: GROUP, maxWaitTimeInMs: 500 });
  await consumer.connect();
  // A new group begins with the oldest record.
  await consumer.subscribe({ topics: [TOPIC], fromBeginning: true });
  // An offset is committed only after eachMessage has returned.
  const run = () => consumer.run({ eachMessage });
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) sleep(1000).then(run); // KafkaJS has given up, as in untilDone.
  });
  await run();
  await once(process, "SIGINT");
  await consumer.disconnect();
}

if (process.argv[2] === "publish") {
  await publish();
} else if (process.argv[2] === "subscribe") {
  await subscribe();
} else {
  console.error("usage: node orders.js publish|subscribe");
  process.exitCode = 1;
}
process.exit(); // After an outage, KafkaJS can leave a connection open.
