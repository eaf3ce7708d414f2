"""Runs a shell command while it asks 127.0.0.1 for consul.service.consul, and fails if a query does.

scripts/test/deb-test.sh runs it in its container, which has no other DNS client that can count.
"""
import socket
import subprocess
import sys
import time

QUERY = b"\0\1\1\0\0\1\0\0\0\0\0\0\6consul\7service\6consul\0\0\1\0\1"


def resolves():
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as conn:
        conn.settimeout(5)
        try:
            conn.connect(("127.0.0.1", 53))
            conn.send(QUERY)
            response = conn.recv(512)
        except OSError:
            return False
    return response[3] & 15 == 0 and response[7] > 0  # NOERROR, with a record


command = subprocess.Popen(sys.argv[1], shell=True, stdout=subprocess.DEVNULL)
sent = failed = slowest = 0
end = time.monotonic() + 2
while time.monotonic() < end:
    began = time.monotonic()
    sent += 1
    failed += not resolves()
    slowest = max(slowest, time.monotonic() - began)
    time.sleep(0.02)
    if command.poll() is None:
        end = time.monotonic() + 2
print(f"{sent} sent, {failed} failed, the slowest took {slowest * 1000:.0f} ms")
sys.exit(1 if failed or command.returncode else 0)
