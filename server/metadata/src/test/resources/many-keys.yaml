# A configuration that sets most keys.
data: data
storage:
  sync: always
  sync-interval: 200ms
  disk-free-limit: 65MiB
  segment-size: 64MiB
  max-size: none
listeners:
  amqp:
    host: "127.0.0.1"
    port: 5672
    tls:
      certificate: server.pem
      key: server.key
      client-ca: clients.pem
      client-auth: optional
      min-version: "1.2"
http:
  enabled: true
  host: "127.0.0.1"
  port: 15672
  max-connections: 256
  max-request-size: 8MiB
  request-timeout: 31s
  metrics-access: loopback
  metrics-port: 15692
  metrics-max-queues: 101
  metrics-max-addresses: 102
  tls:
    certificate: server.pem
    key: server.key
    min-version: "1.2"
virtual-hosts: [/]
users:
  - name: ann
    password: "change me"
    virtual-hosts: [/]
    loopback-only: false
    role: monitor
    permissions:
      - virtual-host: /
        configure: []
        write: []
        read: []
    max-connections: none
    max-channels: none
    max-queues: none
    max-message-size: none
users-file: users.yaml
anonymous-login: false
io-threads: 5
max-read-delay: 2ms
limits:
  max-connections: 65536
  max-unauthenticated-connections: 4096
  handshake-timeout: 11s
  max-login-failures: 21
  channel-max: 2047
  frame-max: 128KiB
  heartbeat: 60s
  max-message-size: 128MiB
  message-memory: 40%
  producer-window-size: 257KiB
auto-create-queues: true
amqp10:
  producer-window-messages: 1001
address-settings:
  - match: "orders.#"
    max-size-bytes: 10MiB
    max-size-messages: 100000
    address-full-policy: page
    resume-threshold: 70%
    page-limit-bytes: 1GiB
    block-timeout: 9s
    uncooperative-producers: pause
    max-delivery-attempts: 10
    dead-letter-address: DLQ
    expiry-address: EXPIRED
    slow-consumer:
      depth: 10MiB
      message-count: 10000
      message-age: 10m
      rate: 10
      check-period: 5s
      policy:
        name: delete
        delete-persistent: false
        disconnect-scope: consumer
topics:
  - key: "stocks.us.*"
    slow-consumer:
      depth: 10MiB
      message-count: 10000
      message-age: 10m
      rate: 10
      check-period: 5s
      policy:
        name: delete
        delete-persistent: false
        disconnect-scope: consumer
virtual-host-limits:
  - name: /
    max-size-bytes: 1GiB
    max-size-messages: 1000000
    max-connections: 1000
    max-queues: 10000
    max-message-size: 1MiB
