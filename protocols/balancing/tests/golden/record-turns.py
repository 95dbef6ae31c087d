#!/usr/bin/env python3
"""Records to which server HAProxy or nginx sends requests, one after the other.

Each line is one recording: a policy, the servers' weights, and what happened.
A small letter is a request that went to that server, a capital letter one that ended there; `[b=3]`
changes a weight, `[b-]` takes a server out and `[b+]` back in.

    apt-get install haproxy nginx-light
    python3 tests/golden/record-turns.py haproxy > tests/golden/haproxy-2.6.12/turns.txt
    python3 tests/golden/record-turns.py nginx > tests/golden/nginx-1.22.1/turns.txt
"""
import asyncio, os, random, re, socket, subprocess, sys, tempfile

BASE = 23000
LETTERS = "abcdefghijklmnopqrst"


class Backends:
    """Servers that answer when they are told to."""

    def __init__(self):
        self.arrived = asyncio.Queue()
        self.held = {letter: [] for letter in LETTERS}

    async def start(self, count):
        for place in range(count):
            letter = LETTERS[place]
            serve = lambda reader, writer, letter=letter: self.serve(letter, reader, writer)
            await asyncio.start_server(serve, "127.0.0.1", BASE + 1 + place)

    async def serve(self, letter, reader, writer):
        try:
            await reader.readuntil(b"\r\n\r\n")
        except asyncio.IncompleteReadError:
            writer.close()
            return
        go = asyncio.Event()
        self.held[letter].append(go)
        await self.arrived.put(letter)
        await go.wait()
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\nConnection: close\r\n\r\n" + letter.encode())
        await writer.drain()
        writer.close()


class Proxy:
    def __init__(self, product, balance, weights, options):
        self.folder = tempfile.mkdtemp()
        self.product = product
        self.socket = f"{self.folder}/admin"
        path = f"{self.folder}/conf"
        servers = range(len(weights))
        if product == "haproxy":
            lines = [f" server {LETTERS[i]} 127.0.0.1:{BASE + 1 + i} weight {weights[i]} {options}" for i in servers]
            text = f"""
global
 nbthread 1
 stats socket {self.socket} level admin
defaults
 mode http
 timeout connect 5s
 timeout client 30s
 timeout server 30s
 option httpclose
listen be
 bind 127.0.0.1:{BASE}
 balance {balance}
""" + "\n".join(lines) + "\n"
            command = ["haproxy", "-db", "-f", path]
        else:
            lines = [f"  server 127.0.0.1:{BASE + 1 + i} weight={weights[i]} {options};" for i in servers]
            text = f"""
daemon off; master_process off; pid {self.folder}/pid; error_log {self.folder}/error;
events {{}}
http {{
 access_log off; client_body_temp_path {self.folder}; proxy_temp_path {self.folder};
 fastcgi_temp_path {self.folder}; uwsgi_temp_path {self.folder}; scgi_temp_path {self.folder};
 upstream be {{
  {balance}
""" + "\n".join(lines) + f"""
 }}
 server {{ listen 127.0.0.1:{BASE}; location / {{ proxy_pass http://be; }} }}
}}
"""
            command = ["nginx", "-c", path]
        open(path, "w").write(text)
        self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    async def ready(self):
        for _ in range(200):
            try:
                socket.create_connection(("127.0.0.1", BASE), 1).close()
                await asyncio.sleep(0.05)
                return
            except OSError:
                await asyncio.sleep(0.02)
        raise SystemExit("the proxy does not listen")

    def admin(self, command):
        with socket.socket(socket.AF_UNIX) as to:
            to.connect(self.socket)
            to.sendall(command.encode() + b"\n")
            answer = to.recv(1000).strip()
            if answer:
                raise SystemExit(f"{command}: {answer}")

    def stop(self):
        self.process.kill()
        self.process.wait()


async def ask(path="/"):
    reader, writer = await asyncio.open_connection("127.0.0.1", BASE)
    writer.write(f"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".encode())
    answer = await reader.read()
    writer.close()
    return answer


async def record(backends, product, balance, weights, options, steps):
    """`steps` has `+` for a request, `-` for an end (of the oldest at a drawn server), or an order."""
    proxy = Proxy(product, balance, weights, options)
    await proxy.ready()
    while not backends.arrived.empty():
        backends.arrived.get_nowait()
    out, asked, dice = "", [], random.Random(1)
    for step in steps:
        if step == "+":
            asked.append(asyncio.create_task(ask()))
            out += await asyncio.wait_for(backends.arrived.get(), 10)
        elif step == "-":
            busy = [letter for letter in LETTERS if backends.held[letter]]
            letter = dice.choice(busy)
            backends.held[letter].pop(0).set()
            done, left = await asyncio.wait(asked, return_when=asyncio.FIRST_COMPLETED)
            asked = list(left)
            out += letter.upper()
        else:
            order = re.match(r"\[(.)(.*)\]", step)
            letter, what = order[1], order[2]
            if what[0] == "=":
                proxy.admin(f"set weight be/{letter} {what[1:]}")
            else:
                proxy.admin(f"set server be/{letter} state {'ready' if what == '+' else 'maint'}")
            out += step
        await asyncio.sleep(0.003)
    for letter in LETTERS:
        while backends.held[letter]:
            backends.held[letter].pop().set()
    if asked:
        await asyncio.wait(asked)
    proxy.stop()
    return out


def alone(count):
    return ["+", "-"] * count


def busy(count, seed, most=12):
    """Requests that overlap: up to `most` are open."""
    dice, steps, opened = random.Random(seed), [], 0
    while len(steps) < count:
        if opened and (opened == most or dice.random() < 0.45):
            steps.append("-")
            opened -= 1
        else:
            steps.append("+")
            opened += 1
    return steps


def orders(count, seed, letters, most=6):
    """The same, with weights that change and servers that go and come back."""
    dice, out, steps = random.Random(seed), set(), []
    for step in busy(count, seed, most):
        if dice.random() < 0.06:
            letter = dice.choice(letters)
            if letter in out:
                out.remove(letter)
                steps.append(f"[{letter}+]")
            elif dice.random() < 0.5 and len(out) < len(letters) - 1:
                out.add(letter)
                steps.append(f"[{letter}-]")
            else:
                steps.append(f"[{letter}={dice.randint(1, 9)}]")
        steps.append(step)
    return steps


def drawn(product, seed, count):
    """Whatever chance says: weights, bounds, loads and orders."""
    dice, jobs = random.Random(seed), []
    for number in range(count):
        balances = {"haproxy": ["roundrobin", "static-rr", "leastconn", "roundrobin", "leastconn", "first"], "nginx": ["", "least_conn;"]}
        balance = dice.choice(balances[product])
        servers, heaviest = dice.randint(1, 8), dice.choice([3, 10, 100, 256])
        weights = [dice.randint(1, heaviest) for _ in range(servers)]
        if balance in ("roundrobin", "leastconn") and dice.random() < 0.5:
            steps = orders(120, number, LETTERS[:servers], dice.choice([2, 6, 20]))
            jobs.append((balance, weights, "", steps))
        else:
            bound = dice.randint(2, 6)
            options = dice.choice(["", f"maxconn {bound}" if product == "haproxy" else f"max_conns={bound}"])
            jobs.append((balance, weights, options, busy(120, number, min(bound * servers, 12))))
    return jobs


WEIGHTS = [[1, 1, 1], [5, 1, 1], [5, 3, 1], [3, 2, 1], [1, 2, 3], [7, 7, 2, 1], [10, 1, 1, 1, 1], [100, 50, 25], [256, 1, 13], [4, 4, 6, 9, 2, 2, 1]]


async def main():
    product = sys.argv[1]
    backends = Backends()
    await backends.start(8)
    jobs = []
    if product == "haproxy":
        print("# HAProxy 2.6.12 (Debian 2.6.12-1+deb12u4), nbthread 1")
        for balance in ["roundrobin", "static-rr", "leastconn"]:
            for weights in WEIGHTS:
                jobs.append((balance, weights, "", alone(2 * min(sum(weights), 30))))
            for seed, weights in enumerate([[1, 1, 1], [5, 3, 1], [1, 2, 3], [7, 7, 2, 1], [4, 4, 6, 9, 2, 2, 1]]):
                jobs.append((balance, weights, "", busy(160, seed)))
        for balance in ["roundrobin", "leastconn"]:
            for seed, weights in enumerate([[1, 1, 1], [5, 3, 1], [7, 7, 2, 1], [4, 4, 6, 9, 2, 2, 1]]):
                jobs.append((balance, weights, "", orders(200, 10 + seed, LETTERS[: len(weights)])))
        for balance in ["roundrobin", "static-rr", "leastconn", "first"]:
            for seed, weights in enumerate([[1, 1, 1], [5, 3, 1], [1, 2, 3, 4]]):
                jobs.append((balance, weights, "maxconn 4", busy(160, 20 + seed, 11)))
        jobs.append(("first", [1, 1, 1], "", alone(6)))
        jobs += drawn(product, 77, 90)
    else:
        print("# nginx 1.22.1 (Debian 1.22.1-9+deb12u12), one process")
        for balance in ["", "least_conn;"]:
            for weights in WEIGHTS:
                jobs.append((balance, weights, "", alone(2 * min(sum(weights), 30))))
            for seed, weights in enumerate([[1, 1, 1], [5, 3, 1], [1, 2, 3], [7, 7, 2, 1], [4, 4, 6, 9, 2, 2, 1]]):
                jobs.append((balance, weights, "", busy(160, seed)))
            for seed, weights in enumerate([[1, 1, 1], [5, 3, 1], [1, 2, 3, 4]]):
                jobs.append((balance, weights, "max_conns=4", busy(160, 20 + seed, 11)))
        jobs += drawn(product, 78, 50)
    for balance, weights, options, steps in jobs:
        out = await record(backends, product, balance, weights, options, steps)
        name = balance.rstrip(";") or "round_robin"
        options = options.replace(" ", "=").replace("max_conns", "maxconn")
        print(" ".join(filter(None, [name, ",".join(map(str, weights)), options, out])), flush=True)


asyncio.run(main())
