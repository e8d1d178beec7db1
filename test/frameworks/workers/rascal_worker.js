// A rascal worker and client; see scenario.py.
const { EventEmitter, once } = require('node:events');
const fs = require('node:fs');
const readline = require('node:readline');
const { setTimeout } = require('node:timers/promises');
const rascal = require('rascal');

const name = process.env.WORKER;
const record = (event, id) => fs.appendFileSync('events', `${event} ${name} ${id}\n`);
const configuration = rascal.withDefaultConfig({
  vhosts: {
    '/': {
      connection: { url: `amqp://guest:guest@${process.env.BROKER}/` },
      exchanges: { news: { type: 'fanout' } },
      queues: { tasks: {}, requests: {}, [`replies-${name}`]: {}, [`news-${name}`]: { options: { exclusive: true } } },
      bindings: { news: { source: 'news', destination: `news-${name}` } },
      publications: { send: { queue: 'tasks' }, call: { queue: 'requests' }, broadcast: { exchange: 'news' }, reply: { exchange: '' } },
    },
  },
});

async function main() {
  const broker = await rascal.BrokerAsPromised.create(configuration);
  const replies = new EventEmitter();
  let hold = 'hold';
  broker.on('error', (error) => {
    console.error(error.message);
    hold = 'hold-reconnected';
  });
  const publish = async (publication, text, overrides) => once(await broker.publish(publication, text, overrides), 'success');
  const subscribe = async (queue, handle) => (await broker.subscribe(`/${queue}`))
    .on('error', (error) => console.error(error.message))
    .on('message', async (message, text, acknowledge) => {
      await handle(text, message);
      acknowledge((error) => error && record('stale', text));
    });

  await subscribe(`replies-${name}`, (text) => replies.emit(text));
  await subscribe(`news-${name}`, (text) => record('heard', text));
  await subscribe('requests', (text, message) => publish('reply', text.toUpperCase(), { routingKey: message.properties.replyTo }));
  await subscribe('tasks', async (task) => {
    const file = hold;
    record('started', task);
    while (fs.existsSync(file)) {
      await setTimeout(200);
    }
    record('finished', task);
  });

  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [command, id] = line.split(' ');
    const reply = command === 'call' && once(replies, id.toUpperCase());
    await publish(command, id, { options: { replyTo: `replies-${name}` } });
    await reply;
    record('done', id);
  }
}

main();
