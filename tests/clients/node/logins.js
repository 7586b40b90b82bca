// kafkajs sends one record for each login in the file that test_logins.py wrote.
const fs = require('fs')
const { Kafka, logLevel } = require('kafkajs')

async function send([address, authority, mechanism, username, password, topic]) {
  const oauthBearerProvider = async () => ({ value: password })
  const producer = new Kafka({
    brokers: [address],
    logLevel: logLevel.NOTHING,
    ssl: { ca: [fs.readFileSync(authority)] },
    sasl: { mechanism: mechanism.toLowerCase(), username, password, oauthBearerProvider },
  }).producer()
  try {
    await producer.connect()
    await producer.send({ topic, messages: [{ value: 'x' }] })
  } finally {
    await producer.disconnect()
  }
}

async function main() {
  for (const line of fs.readFileSync(process.argv[2], 'utf8').split('\n')) {
    const [name, ...login] = line.split('\t')
    await send(login).then(
      () => console.log(`PASS kafkajs-${name}`),
      (error) => console.log(`FAIL kafkajs-${name}: ${error}`))
  }
}

main()
