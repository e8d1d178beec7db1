"""The scenario that every application runs with three workers.

A worker is a process whose name is in the environment variable WORKER. It appends lines "EVENT WORKER ID" to the file
"events" in its working directory:

  started, finished   for a task. Between them, the worker waits while the file "hold" exists.
  heard               for a broadcast
  answered            for a request; only in Java

A client reads lines "COMMAND ID" from its standard input, and records the event "done" or "failed" for each:

  send        sends a task, and waits for the broker's confirm
  broadcast   sends a message to all workers
  call        sends a request, and checks that the reply is the ID in upper case
"""

from collections import Counter

from harness import expect

WORKERS = ["worker1", "worker2", "worker3"]

# Two rounds for the largest pools, which have 15 consumers in each worker.
TASKS = 90


class WorkerScenario:
    queue = "tasks"

    # The process that reads the commands.
    client = WORKERS[0]

    # The consumers of one worker, on the queue of tasks and on all other queues except those for replies.
    task_consumers = 1
    other_consumers = 2

    def __init__(self, environment):
        self.environment = environment
        self.hold = environment.directory / "hold"

    def start_workers(self):
        raise NotImplementedError

    def is_reply_queue(self, name):
        return False

    def rollbacks(self):
        """Counts the transactions that each worker has rolled back on its own. Each lets one of its tasks run again."""
        return Counter()

    def before_kill(self, tasks):
        """Runs while the workers hold their tasks."""

    def after_restart(self, tasks):
        """Lets the workers finish the tasks that they hold."""
        self.hold.unlink()

    def check_results(self):
        """Runs at the end."""

    def run(self):
        self.start_workers()
        self.check_service("before")
        self.check_restart()
        self.check_service("after")
        self.check_results()

    def events(self, kind, ids=None):
        """Returns the worker and the ID of each event of this kind."""
        lines = [line.split() for line in (self.environment.directory / "events").read_text().split("\n")[:-1]]
        for event, worker, each in lines:
            expect(event != "failed", f"{each} failed in {worker}")
        return [(worker, each) for event, worker, each in lines if event == kind and (ids is None or each in ids)]

    def await_events(self, kind, ids):
        def missing():
            return sorted(set(ids) - {each for _, each in self.events(kind, ids)})

        self.environment.wait_for(f"the IDs without the event '{kind}'", missing, [], interval=0.01 if len(ids) == 1 else 0.2)

    def command(self, name, ids, client=None):
        for each in ids:
            print(name, each, file=self.environment.processes[client or self.client].stdin, flush=True)
        self.await_events("done", ids)

    def await_consumers(self):
        def consumers():
            counts = self.environment.queues("consumers")
            return counts.pop(self.queue, 0), sum(n for name, n in counts.items() if not self.is_reply_queue(name))

        self.environment.wait_for("the consumers of tasks and of other queues", consumers,
                                  (len(WORKERS) * self.task_consumers, len(WORKERS) * self.other_consumers))

    def await_depth(self, queue, messages):
        self.environment.wait_for(f"the depth of {queue}", lambda: self.environment.queues("messages").get(queue), messages)

    def await_all_workers(self, kind, ids):
        self.environment.wait_for(f"the workers with the event '{kind}'",
                                  lambda: sorted({worker for worker, _ in self.events(kind, ids)}), WORKERS)

    def check_service(self, phase):
        self.await_consumers()
        broadcast = [f"{phase}-broadcast"]
        self.command("broadcast", broadcast)
        self.await_all_workers("heard", broadcast)
        self.command("call", [f"{phase}-call-{n}" for n in range(6)])

        tasks = [f"{phase}-{n}" for n in range(TASKS)]
        earlier = self.rollbacks()
        for task in tasks:
            self.command("send", [task])
            self.await_events("finished", [task])
        self.await_depth(self.queue, 0)
        counts = Counter(worker for worker, _ in self.events("finished", tasks))
        shares = [counts[worker] for worker in WORKERS]
        last_runs = Counter({task: worker for worker, task in self.events("finished", tasks)}.values())
        rollbacks = self.rollbacks() - earlier if phase == "after" else Counter()
        expect(not counts - last_runs - rollbacks, f"{TASKS} tasks ran {sum(shares)} times; rollbacks: {dict(rollbacks)}")
        expect(min(shares) >= TASKS / 4, f"idle workers do not take turns: {shares}")
        expect(len(self.events("heard", broadcast)) == len(WORKERS), "a worker received a broadcast twice")
        self.environment.passed(f"{phase} the restart, calls and broadcasts work, and the workers take turns: {shares}")

    def check_restart(self):
        tasks = [f"held-{n}" for n in range(TASKS)]
        self.hold.touch()
        self.command("send", tasks)
        self.await_all_workers("started", tasks)
        self.before_kill(tasks)
        self.environment.kill("broker")
        self.environment.start_broker()
        self.after_restart(tasks)
        self.await_events("finished", tasks)
        self.await_depth(self.queue, 0)
        repeated = len(self.events("finished", tasks)) - TASKS
        self.environment.passed(f"all {TASKS} tasks finish although the broker is killed; {repeated} ran again")
