# All shards use this file. The script sets shards.name, and replaces the ports with free ones.
virtual-hosts: [/, billing, shop]   # placed on a, b and c
shards:
  secret: the secret of the example
  members:
    - {name: a, urls: ["amqp://127.0.0.1:5672"]}
    - {name: b, urls: ["amqp://127.0.0.1:5673"]}
    - {name: c, urls: ["amqp://127.0.0.1:5674"]}
