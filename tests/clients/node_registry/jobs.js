// Does the jobs of test_registry_clients.py with Confluent's serializers: jobs.js URL,URL,…
const assert = require("node:assert");
const readline = require("node:readline");
const pb = require("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");
const sr = require("@confluentinc/schemaregistry");

const { VALUE } = sr.SerdeType;
const SERDES = {
  AVRO: [sr.AvroSerializer, sr.AvroDeserializer],
  JSON: [sr.JsonSerializer, sr.JsonDeserializer],
  PROTOBUF: [sr.ProtobufSerializer, sr.ProtobufDeserializer],
};

// A new client has an empty cache, so it asks the registry.
function client() {
  return new sr.SchemaRegistryClient({ baseURLs: process.argv[2].split(","), retriesWaitMs: 5 });
}

async function write({ topic, type, name, part, whole, descriptors, record }) {
  const [Serializer] = SERDES[type];
  if (type === "PROTOBUF") {
    const files = pb.fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, "base64"));
    const registry = pb.createMutableRegistry(pb.createFileRegistry(files));
    const serializer = new Serializer(client(), VALUE, { autoRegisterSchemas: true, registry });
    return serializer.serialize(topic, pb.create(registry.getMessage(`${topic}.Order`), record));
  }
  const references = [{ name, subject: name, version: 1 }];
  await client().register(name, { schemaType: type, schema: part }, false);
  await client().register(`${topic}-value`, { schemaType: type, schema: whole, references }, false);
  const serializer = new Serializer(client(), VALUE, { useLatestVersion: true, validate: true });
  return serializer.serialize(topic, record);
}

async function read({ topic, type, value, record }) {
  const [, Deserializer] = SERDES[type];
  const deserializer = new Deserializer(client(), VALUE, { validate: true });
  const bytes = Buffer.from(value, "base64");
  const found = await deserializer.deserialize(topic, bytes);
  assert.deepStrictEqual({ to: { city: found.to.city } }, record);
  return bytes;
}

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const job = JSON.parse(line);
    const answer = await { write, read }[job.step](job).then(
      (bytes) => ({ value: bytes.toString("base64") }),
      (error) => ({ error: error.stack, retriable: error.status >= 500 }),
    );
    console.log(JSON.stringify(answer));
  }
}

main();
