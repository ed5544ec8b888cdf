"""An account whose changes are much work for the leader, and a neighbour. Usage: turns.py HOST:PORT CERTS LOGIN NEIGHBOUR: the first asks on 32
connections to remove the image deep, which a container of its own has. Prints how many of these were refused while the neighbour
made 100 changes, one after the other."""
import http.client, ssl, sys, threading

address, certs, login, neighbour = sys.argv[1:]


def connect(who):
    context = ssl.create_default_context(cafile=f"{certs}/{who}/ca.pem")
    context.load_cert_chain(f"{certs}/{who}/cert.pem", f"{certs}/{who}/key.pem")
    return http.client.HTTPSConnection(address, context=context)


def ask(connection, status, method, path, body=None):
    connection.request(method, path, body, {"Content-Type": "application/json"})
    answer = connection.getresponse()
    text = answer.read()
    assert answer.status == status, (path, answer.status, text[-300:])


def flood(connection):
    ask(connection, 409, "DELETE", "/images/deep")
    all_there.wait()
    while not done.is_set():
        ask(connection, 409, "DELETE", "/images/deep")
        refused.append(1)


refused, done, all_there, other = [], threading.Event(), threading.Barrier(33, timeout=120), connect(neighbour)
threads = [threading.Thread(target=flood, args=(connect(login),), daemon=True) for _ in range(32)]
for t in threads:
    t.start()
all_there.wait()
for _ in range(50):
    ask(other, 201, "POST", "/volumes/create", '{"Name": "turns"}')
    ask(other, 204, "DELETE", "/volumes/turns")
assert all(t.is_alive() for t in threads)
print(len(refused))
done.set()
for t in threads:
    t.join()
