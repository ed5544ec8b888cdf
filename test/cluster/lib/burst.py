#!/usr/bin/env python3
"""A burst of clients, each with one GET on a connection of its own.

Prints how many had each outcome, such as "600 served", and fails unless all got status 200.
"""
import argparse
import asyncio
import collections
import ssl
import sys
import urllib.parse


async def get(url, address, tls):
    reader, writer = await asyncio.open_connection(
        address or url.hostname, url.port or (443 if tls else 80),
        ssl=tls, server_hostname=url.hostname if tls else None)
    try:
        writer.write(f"GET {url.path or '/'} HTTP/1.1\r\nHost: {url.netloc}\r\n"
                     "Connection: close\r\n\r\n".encode())
        words = (await reader.read()).split(None, 2)
    finally:
        writer.close()
    if len(words) < 2:
        return "unanswered"
    return "served" if words[1] == b"200" else f"with status {words[1].decode()}"


async def client(delay, args, tls):
    await asyncio.sleep(delay)
    try:
        return await asyncio.wait_for(get(args.url, args.address, tls), args.timeout)
    except (ConnectionResetError, BrokenPipeError):
        return "reset"
    except asyncio.TimeoutError:
        return "timed out"
    except OSError as error:
        return f"failed ({error})"


async def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("url", type=urllib.parse.urlsplit)
    parser.add_argument("--address", help="connect there, not to the URL's host")
    parser.add_argument("--cacert", help="the CA of an https URL")
    parser.add_argument("--clients", type=int, default=600)
    parser.add_argument("--within", type=float, default=1, help="seconds until the last one starts")
    parser.add_argument("--timeout", type=float, default=150, help="seconds for each")
    args = parser.parse_args()
    tls = ssl.create_default_context(cafile=args.cacert) if args.url.scheme == "https" else None
    outcomes = collections.Counter(await asyncio.gather(
        *(client(args.within * i / args.clients, args, tls) for i in range(args.clients))))
    print(", ".join(f"{count} {outcome}" for outcome, count in outcomes.most_common()))
    return outcomes["served"] != args.clients


sys.exit(asyncio.run(main()))
