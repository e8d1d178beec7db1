# Shared by the three local nodes. The script sets cluster.node and substitutes free ports.
cluster:
  node: a
  election-timeout: 3s   # the default of 1s is too short for nodes that share a busy machine
  nodes:
    a: {host: 127.0.0.1, port: 7672}   # each node also uses the next two ports
    b: {host: 127.0.0.1, port: 7675}
    c: {host: 127.0.0.1, port: 7678}
