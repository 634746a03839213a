// SPDX-License-Identifier: Apache-2.0
// Usage: node kafkajs.js BROKERS TOPIC. Prints what a group reads of an aborted and a committed transaction.
const {Kafka, CompressionTypes, Partitioners, logLevel} = require('kafkajs');

async function main(brokers, topic) {
  const kafka = new Kafka({brokers: brokers.split(','), logLevel: logLevel.NOTHING, retry: {retries: 10}});
  const admin = kafka.admin();
  const producer = kafka.producer({transactionalId: topic, idempotent: true, maxInFlightRequests: 1,
                                   createPartitioner: Partitioners.DefaultPartitioner});
  const consumer = kafka.consumer({groupId: topic, maxWaitTimeInMs: 100});
  await admin.createTopics({topics: [{topic, numPartitions: 1}], waitForLeaders: false, timeout: 60000});
  await producer.connect();
  await consumer.subscribe({topic, fromBeginning: true});
  const read = new Promise(resolve => consumer.run({eachMessage: async ({message}) => resolve(message)}));
  for (const end of ['abort', 'commit']) {
    const transaction = await producer.transaction();
    await transaction.send({topic, compression: CompressionTypes.GZIP, messages: [{value: end, headers: {h: 'x'}}]});
    await transaction[end]();
  }
  const message = await read;
  console.log(`${message.offset} ${message.value} ${message.headers.h}`);
  await Promise.all([admin, producer, consumer].map(client => client.disconnect()));
}

main(...process.argv.slice(2));
