"""A leaf of a tree, which runs one command at a time. docs/reference/other-languages.md explains the protocol."""
import secrets
import signal
import time

from msgpack import packb, unpackb

# Each message starts with its type and its kind. These come from the parent:
PROBE, OPEN, REFUSE, RUN, SYNC, ACKS = (1, 0), (1, 1), (1, 2), (2, 0), (3, 0), (4, 3)
STOP, PARENT_LEAVING, FENCED, DUPLICATE = (5, 0), (5, 1), (5, 2), (5, 3)
# These go to the parent:
ACK, REPORT, LEAVING, ERROR = (6, 0), (7, 0), (7, 2), (8, 0)
ANNOUNCE, READY, COMPLETE, STOPPED = (9, 0), (9, 1), (10, 0), (10, 1)

VERSION = 1
SYNCHRONIZED = 2
FAILED, NOT_STARTED = 1, 4
HEARTBEAT_MS = 1000
STOP_SECONDS = 5
QUEUED_MAX = 16
ANSWERS_MAX = 1000
FRAME_OVERHEAD_BYTES = 512
AS_DATETIME = 3  # How msgpack decodes a JavaScript Date.


class Session:
    def __init__(self, session_id, broadcast_id, broadcast_seq):
        self.id = session_id
        self.broadcast_id = broadcast_id
        self.is_confirmed = False
        self.received = 0
        self.broadcasts_received = broadcast_seq
        self.credit = QUEUED_MAX
        self.sync_version = 0
        self.sent = 0
        self.unacknowledged = []

    def accept(self, seq):
        """Whether a message is next in its sequence. The parent resends those that came too early."""
        if seq == self.received + 1:
            self.received += 1
            return True
        if self.is_confirmed and -seq == self.broadcasts_received + 1:
            self.broadcasts_received += 1
            return True
        return seq == 0

    def acknowledge(self, seq):
        self.unacknowledged = [message for message in self.unacknowledged if message[2] > seq]


class Child:
    def __init__(self, nats, tree, path, commands):
        self.nats, self.tree, self.path, self.commands = nats, tree, path, commands
        self.boot = secrets.token_hex(8)
        self.epoch, self.parent_epoch = [], []
        self.attempt = 0
        self.session = None
        self.answers = {}
        self.stop_deadline = None

    def run(self):
        """Serves until the parent or a signal stops the child."""
        signals = []
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda received, _: signals.append(received))
        self.nats.subscribe(f"ft.{self.tree}.down.{self.path}")
        self.nats.subscribe(f"ft.{self.tree}.all.{self.path.rpartition('.')[0]}")
        next_tick = 0
        while not self.has_stopped():
            if time.monotonic() >= next_tick:
                next_tick = time.monotonic() + HEARTBEAT_MS / 2000
                self.tick()
            if payload := self.nats.receive(timeout=0.1):
                self.receive(*unpackb(payload))
            if signals:
                self.stop(LEAVING, "signal")

    def tick(self):
        if self.session is None:
            return self.announce()
        self.report()
        for message in self.session.unacknowledged:
            self.send(message)

    def announce(self):
        self.attempt += 1
        fields = [self.tree, self.boot, self.attempt, self.epoch, self.parent_epoch, VERSION, VERSION]
        self.publish([VERSION, "", 0, 0, 0, [[*ANNOUNCE, 0, *fields]]])

    def report(self):
        self.send([*REPORT, 0, HEARTBEAT_MS, 0, SYNCHRONIZED, 0, 0, 0, 1, 1, self.session.sync_version, 0])

    def receive(self, _version, session_id, ack, _broadcast_ack, _credit, messages, *_):
        session = self.session
        if session_id == "":
            for type_, kind, _seq, *fields in messages:
                self.handle_handshake((type_, kind), fields)
        elif session and session_id in (session.id, session.broadcast_id):
            if session_id == session.id:
                session.is_confirmed = True
                session.acknowledge(ack)
            for type_, kind, seq, *fields in messages:
                if self.session and session.accept(seq):
                    self.handle((type_, kind), fields)
            if self.session and any(seq != 0 for _, _, seq, *_ in messages):
                self.send([*ACK, 0])

    def handle_handshake(self, kind, fields):
        if kind == PROBE and self.stop_deadline is None:
            self.announce()
        elif kind == OPEN:
            self.open(*fields)
        elif kind == REFUSE and fields[0] == self.boot:
            raise SystemExit(f"the parent rejects {self.path}: {fields[1]}")
        elif kind in (FENCED, DUPLICATE) and fields[0] == self.boot:
            raise SystemExit(f"another process holds {self.path}")

    def open(self, tree, _parent_boot, parent_epoch, boot, attempt, session_id, epoch, _version, *broadcast):
        if (tree, boot, attempt) != (self.tree, self.boot, self.attempt) or parent_epoch < self.parent_epoch:
            return
        self.attempt += 1  # A repeated offer must not reset the session.
        self.epoch, self.parent_epoch = epoch, parent_epoch
        self.session = Session(session_id, *broadcast[:2])
        self.send([*READY, 0, SYNCHRONIZED])
        self.report()

    def handle(self, kind, fields):
        if kind == RUN:
            self.run_command(*fields)
        elif kind == ACKS:
            by_session = dict(zip(fields[0][::2], fields[0][1::2]))
            self.session.acknowledge(by_session.get(self.session.id, 0))
        elif kind == SYNC:
            self.session.sync_version = fields[0]
        elif kind == STOP:
            self.stop(STOPPED)
        elif kind == PARENT_LEAVING:
            self.session = None

    def run_command(self, command_id, target, name, payload, *_):
        self.session.credit += 1
        if self.stop_deadline is not None:
            return
        if command_id not in self.answers:
            self.answers[command_id] = self.execute(target, name, payload)
        kind, *fields = self.answers[command_id]
        self.send_reliably(kind, command_id, *fields)
        if len(self.answers) > ANSWERS_MAX:
            del self.answers[next(iter(self.answers))]

    def execute(self, target, name, payload):
        if target != "":
            return ERROR, NOT_STARTED, "UNKNOWN_CHILD", f"{self.path} has no children", ""
        if name not in self.commands:
            return ERROR, NOT_STARTED, "UNKNOWN_COMMAND", f"{self.path} has no command {name}", ""
        try:
            argument = unpackb(payload, timestamp=AS_DATETIME) if payload else None
            result = packb(self.commands[name](argument), datetime=True)
            if len(result) + FRAME_OVERHEAD_BYTES > self.nats.max_payload:
                raise ValueError("the result is too large for one message")
            return COMPLETE, result
        except Exception as error:
            return ERROR, FAILED, "HANDLER_FAILED", str(error)[:1000], type(error).__name__

    def stop(self, kind, *fields):
        if self.stop_deadline is not None:
            return
        self.stop_deadline = time.monotonic() + STOP_SECONDS
        if self.session:
            self.send_reliably(kind, *fields)

    def has_stopped(self):
        if self.stop_deadline is None:
            return False
        return not self.session or not self.session.unacknowledged or time.monotonic() > self.stop_deadline

    def send_reliably(self, kind, *fields):
        self.session.sent += 1
        message = [*kind, self.session.sent, *fields]
        self.session.unacknowledged.append(message)
        self.send(message)

    def send(self, message):
        session = self.session
        self.publish([VERSION, session.id, session.received, session.broadcasts_received, session.credit, [message]])

    def publish(self, frame):
        self.nats.publish(f"ft.{self.tree}.up.{self.path}", packb(frame))
