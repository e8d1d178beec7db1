# Broker a needs no entry: the duplex federation of broker b serves both directions.
virtual-hosts: ["/"]
