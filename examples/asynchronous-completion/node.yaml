# Shared by the three nodes. The script sets cluster.node and substitutes free ports.
io-threads: 1             # if a command blocked this thread, nothing else could run
cluster:
  node: a
  election-timeout: 20s   # the leader must not step down while its followers are paused
  nodes:
    a: {host: 127.0.0.1, port: 7672}
    b: {host: 127.0.0.1, port: 7675}
    c: {host: 127.0.0.1, port: 7678}
