"""Usage: delay.py PORT HOST PORT MILLISECONDS. A TCP proxy that makes each round trip that long.

As TCP does with Linux's default buffers, it has at most 4 MiB under way in each direction.
"""
import asyncio
import sys
import time

WINDOW = 4 << 20
ROUND_TRIP = int(sys.argv[4]) / 1000


async def carry(reader, writer):
    loop, free, room = asyncio.get_running_loop(), WINDOW, asyncio.Event()
    queue = asyncio.Queue()

    def acknowledge(size):
        nonlocal free
        free += size
        room.set()

    async def deliver():
        while (item := await queue.get())[1]:
            await asyncio.sleep(item[0] - time.monotonic())
            writer.write(item[1])
            await writer.drain()
            loop.call_later(ROUND_TRIP / 2, acknowledge, len(item[1]))
        writer.close()

    delivery, data = asyncio.create_task(deliver()), True
    while data:
        while free <= 0:
            room.clear()
            await room.wait()
        data = await reader.read(256 << 10)
        free -= len(data)
        queue.put_nowait((time.monotonic() + ROUND_TRIP / 2, data))
    await delivery


async def serve(reader, writer):
    from_server, to_server = await asyncio.open_connection(sys.argv[2], sys.argv[3])
    await asyncio.gather(carry(reader, to_server), carry(from_server, writer), return_exceptions=True)


async def main():
    await (await asyncio.start_server(serve, "127.0.0.1", sys.argv[1], limit=1 << 20)).serve_forever()

asyncio.run(main())
