# NOT RUN by the build, which has no container runtime. Build the image with extras/docker/Dockerfile, then:
#
#   sh certificates.sh a b c
#   docker compose run --rm a user add app --all --data /var/lib/sluicemq
#   docker compose up -d
#   docker compose exec a /opt/sluicemq/bin/sluicemq cluster init --data /var/lib/sluicemq
#
# Clients connect as app to ports 5672 to 5674.
x-node: &node
  image: sluicemq
  restart: unless-stopped
  stop_grace_period: 30s
  mem_limit: 1g
  configs: [{source: sluicemq, target: /etc/sluicemq/sluicemq.yaml}]
  secrets: [ca.pem, node.pem, node.key]

services:
  a:
    <<: *node
    environment: {SLUICEMQ__CLUSTER__NODE: a}
    ports: ["127.0.0.1:5672:5672"]
    volumes: ["a:/var/lib/sluicemq"]
  b:
    <<: *node
    environment: {SLUICEMQ__CLUSTER__NODE: b}
    ports: ["127.0.0.1:5673:5672"]
    volumes: ["b:/var/lib/sluicemq"]
  c:
    <<: *node
    environment: {SLUICEMQ__CLUSTER__NODE: c}
    ports: ["127.0.0.1:5674:5672"]
    volumes: ["c:/var/lib/sluicemq"]

volumes: {a: {}, b: {}, c: {}}

secrets:
  ca.pem: {file: tls/ca.pem}
  node.pem: {file: tls/node.pem}
  node.key: {file: tls/node.key}

configs:
  sluicemq:
    content: |
      cluster:
        host: 0.0.0.0
        nodes: {a: {host: a}, b: {host: b}, c: {host: c}}
        tls: {certificate: /run/secrets/node.pem, key: /run/secrets/node.key, ca: /run/secrets/ca.pem}
