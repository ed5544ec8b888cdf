"""A server and a client that check every byte between them, and note each error that they see.

They speak just enough HTTP to pass the door. A request's path tells the server how much to answer
and how the connection will end, so both know which resets were meant.
"""
import asyncio
import contextlib
import ctypes
import errno
import os
import random
import re
import socket
import struct

PATIENCE_S = 20 * int(os.environ.get("PATIENCE", 3))
BACKLOG = 1024
PAYLOAD = random.Random(0).randbytes(1 << 19)
TCP_REPAIR, TCP_REPAIR_QUEUE, TCP_QUEUE_SEQ, TCP_SEND_QUEUE = 19, 20, 21, 2


class Unexpected(Exception):
    pass


ERRORS = (OSError, EOFError, asyncio.TimeoutError, Unexpected)


def name_of(error):
    if isinstance(error, EOFError):
        return "an early end"
    if isinstance(error, Unexpected):
        return str(error)
    if isinstance(error, (ConnectionResetError, BrokenPipeError)) or \
            getattr(error, "errno", None) == errno.ENOTCONN:
        return "a reset"
    return os.strerror(error.errno) if getattr(error, "errno", None) else "a timeout"


@contextlib.contextmanager
def inside(netns):
    """Nothing may be awaited meanwhile."""
    setns = ctypes.CDLL(None).setns
    with open("/proc/thread-self/ns/net") as home, open(netns) as there:
        assert setns(there.fileno(), 0) == 0
        try:
            yield
        finally:
            assert setns(home.fileno(), 0) == 0


def patiently(step):
    return asyncio.wait_for(step, PATIENCE_S)


class Connection:
    def __init__(self, sock):
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock, self.unread = sock, bytearray()

    async def send(self, data):
        await patiently(asyncio.get_running_loop().sock_sendall(self.sock, data))

    async def more(self):
        """Returns False at the end of the stream."""
        data = await asyncio.get_running_loop().sock_recv(self.sock, 1 << 18)
        self.unread += data
        return bool(data)

    async def need_more(self):
        if not await patiently(self.more()):
            raise EOFError

    async def head(self):
        while b"\r\n\r\n" not in self.unread:
            await self.need_more()
        head, _, self.unread = self.unread.partition(b"\r\n\r\n")
        return head.decode("latin-1")

    async def body(self, size):
        while len(self.unread) < size:
            await self.need_more()
        if self.unread[:size] != PAYLOAD[:size]:
            raise Unexpected("wrong bytes")
        del self.unread[:size]

    async def end(self):
        if self.unread or await patiently(self.more()):
            raise Unexpected("bytes after the end")

    def half_close(self):
        self.sock.shutdown(socket.SHUT_WR)

    def reset(self):
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.sock.close()


class Server:
    """Listens on port 80 in a network namespace, and answers with its name.

    Behind a proxy it notes no error between requests, for a proxy resets what it does not need.
    """

    def __init__(self, netns, name, note, behind_proxy):
        self.netns, self.name, self.note = netns, name, note
        self.meant = {"client-resets", "probe"} | ({"idle"} if behind_proxy else set())
        with inside(netns):
            self.listener = socket.create_server(("", 80), backlog=BACKLOG)
        self.listener.setblocking(False)
        self.handlers = set()
        self.accept_all()

    def accept_all(self):
        self.listener.listen(BACKLOG)
        asyncio.get_running_loop().add_reader(self.listener, self.accept_waiting)

    async def pause(self, backlog, pauses_s):
        """Accepts only between the pauses, and has a small backlog meanwhile."""
        self.listener.listen(backlog)
        asyncio.get_running_loop().remove_reader(self.listener)
        for pause_s in pauses_s:
            await asyncio.sleep(pause_s)
            self.accept_waiting()
        self.accept_all()

    def accept_waiting(self):
        with contextlib.suppress(BlockingIOError):
            while True:
                handler = asyncio.create_task(self.handle(Connection(self.listener.accept()[0])))
                self.handlers.add(handler)
                handler.add_done_callback(self.handlers.discard)

    async def handle(self, c):
        ending = "idle"
        try:
            while c.unread or await c.more():
                ending, up, down = re.match(r"POST /(\S+)/(\d+)/(\d+) ", await c.head()).groups()
                if not await self.answer(c, ending, int(up), int(down)):
                    break
                if ending == "stay":
                    ending = "idle"
        except ERRORS as error:
            if ending not in self.meant:
                self.note(f"the server saw {name_of(error)}")
        finally:
            c.sock.close()

    async def answer(self, c, ending, up, down):
        """Returns whether the connection goes on."""
        response = (f"HTTP/1.1 200 OK\r\nServer: {self.name}\r\n"
                    f"Content-Length: {down}\r\n\r\n").encode() + PAYLOAD[:down]
        if ending == "server-half-closes":
            await c.send(response)
            c.half_close()
            await c.body(up)
            await c.end()
            return False
        await c.body(up)
        if ending == "server-resets":
            c.reset()
            return False
        await c.send(response)
        return ending not in ("server-closes", "probe")

    async def close_connections(self):
        for handler in self.handlers:
            handler.cancel()
        await asyncio.gather(*self.handlers, return_exceptions=True)

    async def close(self):
        asyncio.get_running_loop().remove_reader(self.listener)
        self.listener.close()
        await self.close_connections()


class Client(Connection):
    """`host` is the name of a site. With `sequence`, its SYN has that sequence number, as if it came
    from another machine behind the same NAT."""

    def __init__(self, netns, source, host, sequence=None):
        with inside(netns):
            super().__init__(socket.socket())
        self.host = host
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.sock.bind(source)
        if sequence:
            for option, value in ((TCP_REPAIR, 1), (TCP_REPAIR_QUEUE, TCP_SEND_QUEUE),
                                  (TCP_QUEUE_SEQ, sequence), (TCP_REPAIR, 0)):
                self.sock.setsockopt(socket.IPPROTO_TCP, option, struct.pack("I", value))
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # TCP_REPAIR has cleared it

    async def connect(self, address):
        """Waits until this machine has let go of the port's last connection."""
        async def attempts():
            while True:
                try:
                    return await asyncio.get_running_loop().sock_connect(self.sock, address)
                except OSError as error:
                    if error.errno != errno.EADDRNOTAVAIL:
                        raise
                await asyncio.sleep(0.02)
        await patiently(attempts())

    def keep_alive(self):
        """Without that, it would never learn of a reset that was lost."""
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option in socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL:
            self.sock.setsockopt(socket.IPPROTO_TCP, option, 1)

    def request(self, ending, up, down):
        return (f"POST /{ending}/{up}/{down} HTTP/1.1\r\nHost: {self.host}\r\n"
                f"X-Forwarded-Proto: https\r\nContent-Length: {up}\r\n\r\n").encode()

    async def ask(self, ending, up, down):
        await self.send(self.request(ending, up, down) + PAYLOAD[:up])

    async def response(self, server, size):
        head = await self.head()
        if not head.startswith("HTTP/1.1 200 "):
            raise Unexpected(f"status {head[9:12]}")
        if f"server: {server.name}\r\n" not in head.lower() + "\r\n":
            raise Unexpected("an answer of another server")
        await self.body(size)

    async def exchange(self, server, up, down, ending="stay"):
        await self.ask(ending, up, down)
        await self.response(server, down)
