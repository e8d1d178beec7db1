# No queue has a limit. The size of the journal stands in for a small disk.
storage:
  max-size: 128MiB
virtual-hosts: [/, archive]
