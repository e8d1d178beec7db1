# The configuration of SluiceMQ, for `sluicemq serve --config FILE`. `sluicemq config check --config FILE` tells what is wrong.
#
# What is commented out shows the default, or an example where there is none: take the # away to change it. Of a section
# take those of its keys' parents away, too.
# yaml-language-server: $schema=sluicemq.schema.json

# The folder that belongs to this broker alone. It is created if it is missing. A relative path starts at the
# working folder. `sluicemq serve` takes `data` if none is given; an embedded broker without one keeps
# everything in memory.
#data: data

# How durable messages are kept in the data folder.
storage:
  # When what was written is made to survive the loss of power. `always`: before it is confirmed. `interval`:
  # at least every `sync-interval`. `os`: when the operating system does it. With `interval` and `os` a
  # confirmed message survives the end of the broker's process, but not always the loss of power.
  #sync: always
  # How much time the loss of power may cost with `sync: interval`.
  #sync-interval: 200ms
  # How much of the disk must stay free. While less is, no messages are taken: those who publish are held back
  # until there is room again; consumers never are.
  #disk-free-limit: 64MiB
  # The size of the files that the log is made of. Space is given back by whole files.
  #segment-size: 64MiB
  # How much of the disk the log's segments may take together. When they do, no messages are taken, as on a
  # full disk, until consumers have made room. At least three segments, and another or the largest message.
  #max-size: none

# Where the broker listens: one section a listener, each under a name of your choice that logs use. If this is
# left out there is one, named `amqp`.
listeners:
  #amqp:
    # The address to listen on: a host name or an IPv4 or IPv6 address of this machine. `0.0.0.0` or `"::"`
    # listens on all of them.
    #host: "127.0.0.1"
    # The TCP port to listen on. 0 takes any free one.
    #port: 5672
    # If it is there, nothing but TLS is spoken on the port, 1.2 or 1.3.
    #tls:
      # A file with the listener's certificate, and behind it those between it and a root that clients know,
      # in PEM form. A relative path starts at the working folder.
      #certificate: server.pem
      # A file with the certificate's key in PEM form: PKCS#8, not encrypted.
      #key: server.key
      # A file with the certificates of those who issue clients' certificates, in PEM form.
      #client-ca: clients.pem
      # Whether clients are asked for a certificate of `client-ca`. `none`: they are not. `optional`: one that
      # has none may log in otherwise. `required`: one that has none is refused. With a certificate they may
      # log in by the SASL mechanism EXTERNAL.
      #client-auth: optional
      # The oldest version of TLS that is spoken.
      #min-version: "1.2"

# Where operators are served over HTTP: the HTTP API, the console, metrics and health. Users and passwords are
# those of `users`.
http:
  # Whether operators are served over HTTP: the HTTP API, the console, metrics and health.
  #enabled: true
  # The address to listen on: a host name or an IPv4 or IPv6 address of this machine. `0.0.0.0` or `"::"`
  # listens on all of them.
  #host: "127.0.0.1"
  # The TCP port to listen on. 0 takes any free one.
  #port: 15672
  # How many connections may be open at the same time. Others wait until they are accepted.
  #max-connections: 256
  # The size of the largest body of a request, such as one that publishes a message.
  #max-request-size: 8MiB
  # How long a request may take to arrive, and a connection may be idle. One that takes longer is closed.
  #request-timeout: 30s
  # Who may read `/metrics`, which has the names of queues. `loopback`: everybody without a login if `host` is
  # this machine's loopback interface, else as `monitor`. `monitor`: a user who is a monitor and may use all
  # virtual hosts. `everyone`: whoever reaches the server.
  #metrics-access: loopback
  # How many queues `/metrics` tells of by themselves: those that producers wait for, and the longest and the
  # busiest, by turns. The others are added up.
  #metrics-max-queues: 100
  # How many addresses with limits `/metrics` tells of by themselves: those that producers wait for, the
  # fullest, and those that drop or refuse, by turns. The others are added up.
  #metrics-max-addresses: 100
  # If it is there, nothing but TLS is spoken on the port, 1.2 or 1.3. Browsers and tools are asked for no
  # certificate.
  #tls:
    # A file with the listener's certificate, and behind it those between it and a root that clients know, in
    # PEM form. A relative path starts at the working folder.
    #certificate: server.pem
    # A file with the certificate's key in PEM form: PKCS#8, not encrypted.
    #key: server.key
    # The oldest version of TLS that is spoken.
    #min-version: "1.2"

# The virtual hosts: worlds of queues and exchanges that share nothing. Clients that name none enter `/`.
#virtual-hosts: [/]

# Who may log in, with passwords as they are: for tests, see [security](security.md). If there is none, nor a
# file of users, `guest` with the password `guest` may, from the loopback interface only.
users:
  # The name they log in with.
  #- name: ann
    # The password they log in with. Quote it if it holds `#`, `:` or quotes.
    #password: "change me"
    # The virtual hosts they may enter, each one of the broker's. All of them if this is left out.
    #virtual-hosts: [/]
    # Whether they may log in only from the machine that the broker runs on.
    #loopback-only: false
    # What they may do as an operator, beside what clients do. `monitor`: to look. `operator`: to act on
    # queues and connections as well. `administrator`: to change users and permissions as well. Nothing if
    # this is left out.
    #role: monitor
    # What they may do, by virtual host; in others they may do nothing. Everything in all of `virtual-hosts`
    # if this is left out.
    #permissions:
      # In which virtual host.
      #- virtual-host: /
        # Names of queues and exchanges that they may make and delete: patterns of words between dots, `*` for
        # any word, `#` for any number of words, or `regex:` and a regular expression. No pattern, no name.
        #configure: []
        # Names of addresses and exchanges that they may publish to, and of queues and exchanges that they may
        # bind: patterns as in `configure`.
        #write: []
        # Names of queues that they may consume from, and of exchanges and topics that they may bind from or
        # subscribe to, by patterns as in `configure`.
        #read: []
    # How many connections they may have into virtual hosts.
    #max-connections: none
    # How many channels they may have open on all connections together, or sessions with AMQP 1.0.
    #max-channels: none
    # How many queues there may be that they have declared, of all virtual hosts.
    #max-queues: none
    # The size of the largest message that they may publish; `limits.max-message-size` holds, too.
    #max-message-size: none
    # AMQP 1.0: of how many links of theirs that have ended, on all connections, the deliveries may be kept
    # for links that come back.
    #max-suspended-links: none

# The file with the users that `sluicemq user` has made, their passwords stored as salted slow hashes.
# `users.yaml` in the data folder if this is left out, where it need not be there.
#users-file: users.yaml

# Whether a peer on the loopback interface may come in without a name, by the SASL mechanism ANONYMOUS.
#anonymous-login: false

# How many event loops share the connections and queues, with a thread each.
#io-threads: 4

# How long an event loop may rest before it looks at its sockets again, while busy peers send many small
# writes without being answered: they are handled together then, which takes a fraction of the CPU time. It
# rests only as long as that slows nobody down; a message can take longer by a rest or two. `0s`: never.
#max-read-delay: 1ms

# How much the broker takes on.
limits:
  # How many connections each listener may have open. One more is closed as soon as it is accepted.
  #max-connections: 65536
  # How many of those may be yet to log in. One more is closed as soon as it is accepted.
  #max-unauthenticated-connections: 4096
  # How long a peer may take from connecting to having logged in and entered a virtual host.
  #handshake-timeout: 10s
  # How many logins may fail from one address at once, and a minute after that (IPv6: from one /64). Then
  # nobody is let in from there for a while but who has logged in from there before. With one name ten times
  # as many may fail from anywhere; then logins with it have to wait a second.
  #max-login-failures: 20
  # How many channels a connection may have open, or sessions with AMQP 1.0; clients may ask for fewer.
  #channel-max: 2047
  # The size of the largest frame on a connection; clients may ask for a smaller one.
  #frame-max: 128KiB
  # The time between heartbeats that the broker suggests. A peer that is silent for two of them is taken for
  # dead. 0 suggests none; the client has the last word. With AMQP 1.0 it is the time after which a silent
  # peer is taken for dead.
  #heartbeat: 60s
  # The size of the largest message body that is accepted.
  #max-message-size: 128MiB
  # How much memory messages may take. While they take more, connections that publish are held back until
  # consumers have caught up; consumers never are.
  #message-memory: 40%

# What is particular to AMQP 1.0.
amqp10:
  # Whether a queue that a client of AMQP 1.0 names is made if it isn't there. Otherwise the client is told
  # `amqp:not-found`.
  #auto-create-queues: true
  # How many bytes of messages a sending link may have under way: its credit is as many messages as fit, by
  # the size of those that came before, and one at least.
  #producer-window-size: 256KiB
  # How many messages a sending link has credit for at most, however small they are.
  #producer-window-messages: 1000

# What addresses may hold, what happens when one is full, and where messages go that nobody takes. Can be
# changed while the broker runs.
address-settings:
  # The names of addresses (queues and exchanges) that this is about: words between dots, `*` for any word,
  # `#` for any number of words. The most specific match decides, for each key by itself.
  #- match: "orders.#"
    # How many bytes of messages such an address may hold, headers and a little more for each message
    # included. With the policy `page`, how many of them in memory.
    #max-size-bytes: 10MiB
    # How many messages such an address may hold. With the policy `page`, how many of them in memory.
    #max-size-messages: 100000
    # What happens to a message for which there is no room. `block`: it waits, and its producer with it.
    # `page`: its body goes to the disk. `drop`: it is dropped. `fail`: it is refused. `ring`: the oldest
    # messages are dropped to make room for it. `page` if no match says anything.
    #address-full-policy: page
    # When an address was full, its producers go on when no more than this part of its limits is used. `80%`
    # if no match says anything.
    #resume-threshold: 80%
    # With the policy `page`, how many bytes of messages it may hold in memory and on the disk together.
    # Beyond that producers wait as with `block`.
    #page-limit-bytes: 1GiB
    # How long a message may wait for room. One that has waited longer is refused.
    #block-timeout: none
    # What happens to a producer that goes on publishing although its messages have to wait. `pause`: its
    # connection is read from no faster than there is room. `close-channel`: its channel is closed. `pause` if
    # no match says anything.
    #uncooperative-producers: pause
    # How often a message is delivered at most. One that comes back from its last delivery is a dead letter.
    # Like `dead-letter-address` and `expiry-address` it is about queues that clients of AMQP 1.0 make by
    # naming them, and about subscriptions, by their topic's name, and holds for those that are made from now
    # on.
    #max-delivery-attempts: 10
    # The queue that messages go to which were rejected, or delivered too often. It is made if it isn't there.
    # Without one they are dropped.
    #dead-letter-address: DLQ
    # The queue that expired messages go to. It is made if it isn't there. Without one they go to
    # `dead-letter-address`.
    #expiry-address: EXPIRED
    # When a consumer of such a queue is too slow, and what happens then. Of several matches the most specific
    # that has this key decides, with all of it.
    #slow-consumer:
      # How many bytes of messages may wait for a consumer or be held by it, headers and a little more for
      # each message included.
      #depth: 10MiB
      # How many messages may wait for a consumer or be held by it.
      #message-count: 10000
      # How long the oldest message that waits for a consumer or is held by it may have been there.
      #message-age: 10m
      # How many messages a second a consumer is to deal with at least, while it has some.
      #rate: 10
      # How often that is looked at. A consumer is too slow if it was so for all of such a period.
      #check-period: 5s
      # What happens then.
      #policy:
        # `delete`: it is cut, and the queue of a transient subscription is deleted. `cycle`: the queue never
        # holds more than `depth` and `message-count`; its oldest messages are dropped to make room for new
        # ones. `flow`: who publishes to the queue waits. `notify`: it is told of, no more.
        #name: delete
        # With `delete`, whether the queue of a durable subscription is deleted, too, also while nobody is
        # attached to it.
        #delete-persistent: false
        # With `delete`, what is cut with AMQP 0-9-1: the `channel`, with 506; or the `consumer` alone, by
        # basic.cancel, for clients that know that. With AMQP 1.0 it is the link in any case.
        #disconnect-scope: channel

# Slow consumers of topics: of queues that are bound to topic exchanges, and of which `address-settings` say
# nothing about consumers. Can be changed while the broker runs.
topics:
  # A topic, with `*` for any word and `#` for any number of words as in bindings to topic exchanges. It is
  # about queues with a binding that it covers: each topic that such a binding matches is matched by this key,
  # too. The first key that does decides.
  #- key: "stocks.us.*"
    # When a consumer of such a queue is too slow, and what happens then. Of several matches the most specific
    # that has this key decides, with all of it.
    #slow-consumer:
      # How many bytes of messages may wait for a consumer or be held by it, headers and a little more for
      # each message included.
      #depth: 10MiB
      # How many messages may wait for a consumer or be held by it.
      #message-count: 10000
      # How long the oldest message that waits for a consumer or is held by it may have been there.
      #message-age: 10m
      # How many messages a second a consumer is to deal with at least, while it has some.
      #rate: 10
      # How often that is looked at. A consumer is too slow if it was so for all of such a period.
      #check-period: 5s
      # What happens then.
      #policy:
        # `delete`: it is cut, and the queue of a transient subscription is deleted. `cycle`: the queue never
        # holds more than `depth` and `message-count`; its oldest messages are dropped to make room for new
        # ones. `flow`: who publishes to the queue waits. `notify`: it is told of, no more.
        #name: delete
        # With `delete`, whether the queue of a durable subscription is deleted, too, also while nobody is
        # attached to it.
        #delete-persistent: false
        # With `delete`, what is cut with AMQP 0-9-1: the `channel`, with 506; or the `consumer` alone, by
        # basic.cancel, for clients that know that. With AMQP 1.0 it is the link in any case.
        #disconnect-scope: channel

# What virtual hosts may hold. Can be changed while the broker runs: sizes and messages for those that have
# had such limits since its start.
virtual-host-limits:
  # The virtual host, one of `virtual-hosts`.
  #- name: /
    # How many bytes of messages all its addresses may hold together. Beyond that producers wait.
    #max-size-bytes: 1GiB
    # How many messages all its addresses may hold together. Beyond that producers wait.
    #max-size-messages: 1000000
    # How many connections into it there may be.
    #max-connections: 1000
    # How many queues it may have. Those that are there stay.
    #max-queues: 10000
    # The size of the largest message that is accepted there; `limits.max-message-size` holds, too.
    #max-message-size: 1MiB
