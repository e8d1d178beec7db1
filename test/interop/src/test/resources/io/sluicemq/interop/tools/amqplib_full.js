// Checks amqplib's notifications on a full queue, and that no message is lost. Exits with a stack trace on the first
// failed assertion. The calling test frees capacity when this script reports that it is blocked.
'use strict';

const assert = require('node:assert');
const amqp = require('amqplib');

const [uri, queue, free, mode] = process.argv.slice(2, 6);
const count = Number(process.argv[6]);
const size = Number(process.argv[7]);

const body = (number) => Buffer.from(`${number}:`.padEnd(size, '.'));
const say = (word) => process.stdout.write(`${word}\n`);

async function connect(events) {
  const connection = await amqp.connect(`${uri}?heartbeat=1`);
  connection.on('error', (error) => { throw error; });
  connection.on('blocked', (reason) => {
    if (events.push(reason) === 1) {
      say('blocked');
    }
  });
  connection.on('unblocked', () => events.push('unblocked'));
  return connection;
}

// Waits until connection events make the condition true.
async function until(condition) {
  while (!condition()) {
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

const modes = {
  // Confirms are delayed until a consumer on the same connection frees capacity.
  async confirmed() {
    const events = [];
    const connection = await connect(events);
    const publishing = await connection.createConfirmChannel();
    const consuming = await connection.createChannel();
    const taken = [];
    for (let number = 0; number < count; number++) {
      publishing.sendToQueue(queue, body(number), { persistent: true });
    }
    await consuming.prefetch(20);
    await consuming.consume(queue, (message) => {
      taken.push(parseInt(message.content.toString(), 10));
      consuming.ack(message);
    });
    await publishing.waitForConfirms();
    await until(() => taken.length === count);
    assert.deepStrictEqual(taken, [...Array(count).keys()]);
    assert.deepStrictEqual(events, []);
    await consuming.close(); // ordered after the acknowledgements, which connection.close() may overtake
    await connection.close();
  },

  // Publishes without confirms, ignoring publish()'s result. The broker stops reading and notifies the client once.
  async unconfirmed() {
    const events = [];
    const connection = await connect(events);
    const publishing = await connection.createChannel();
    const other = await connection.createChannel();
    let number = 0;
    for (; number < count && events.length === 0; number++) {
      publishing.sendToQueue(queue, body(number));
      // Without a round trip, the client could pass the limit of sliced reading before it sees the notification.
      await publishing.checkQueue(free);
    }
    await until(() => events.length === 1);
    say(`published ${number}`);
    // Another channel's request follows the earlier publishes, which the broker reads in slices.
    await other.checkQueue(free);
    say('another channel');
    await until(() => events.length >= 2 && events.length % 2 === 0);
    events.forEach((event, index) => {
      assert.ok(index % 2 === 1 ? event === 'unblocked' : event.includes(queue), `${index}: ${event}`);
    });
    await connection.close();
  },

  // The full address rejects publishes.
  async failing() {
    const connection = await connect([]);
    const confirming = await connection.createConfirmChannel();
    let stored = 0;
    const answers = [];
    for (let number = 0; number < count; number++) {
      answers.push(new Promise((resolve) => confirming.sendToQueue(queue, body(number), {}, resolve)));
    }
    for (const error of await Promise.all(answers)) {
      if (error === null) {
        stored++;
      }
    }
    say(`stored ${stored}`);
    const plain = await connection.createChannel();
    const closed = new Promise((resolve) => plain.on('error', resolve));
    plain.sendToQueue(queue, body(0));
    const error = await closed;
    assert.strictEqual(error.code, 506);
    say(error.message);
    await connection.close();
  },

  // Exceeds the limit on parked publishes, on an address that then closes the producer's channel.
  async uncooperative() {
    const connection = await connect([]);
    const plain = await connection.createChannel();
    const closed = new Promise((resolve) => plain.on('error', resolve));
    let open = true;
    closed.then(() => { open = false; });
    for (let number = 0; number < count && open; number++) {
      plain.sendToQueue(queue, body(number));
      await new Promise((resolve) => setImmediate(resolve));
    }
    const error = await closed;
    assert.strictEqual(error.code, 506);
    say(error.message);
    await (await connection.createChannel()).checkQueue(free);
    say('goes on');
    await connection.close();
  },
};

modes[mode]().then(() => say('done'));
