"""An HTTP backend on loopback that can fail in several ways."""

import contextlib
import socket
import threading

UP, REFUSING, SILENT, HANGING = "ursh"
HEALTH_PATH = "/health"


def respond(connection: socket.socket, status: str = "200 OK") -> None:
    with connection, contextlib.suppress(ConnectionError):
        connection.sendall(f"HTTP/1.0 {status}\r\nContent-Length: 0\r\n\r\n".encode())


class Backend:
    """Answers (up), has no listener (refusing), drops SYNs (silent) or holds requests (hanging)."""

    def __init__(self) -> None:
        # This socket reserves the port while nothing listens on it.
        self.reservation = socket.socket()
        self.reservation.bind(("127.0.0.1", 0))
        self.reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.address = f"127.0.0.1:{self.reservation.getsockname()[1]}"
        self.state = REFUSING
        self.sockets: list[socket.socket] = []
        self.held: list[tuple[socket.socket, str]] = []
        self.received: list[str] = []
        self.lock = threading.Lock()
        self.set_state(UP)

    def set_state(self, state: str) -> None:
        with self.lock:
            if state != self.state and {state, self.state} != {UP, HANGING}:
                self.replace_listener(state)
            self.state = state
            self.answer_held()

    def replace_listener(self, state: str) -> None:
        while self.sockets:
            with self.sockets.pop() as old, contextlib.suppress(OSError):
                old.shutdown(socket.SHUT_RDWR)
        address = self.reservation.getsockname()
        if state == SILENT:
            # Linux drops SYNs while the accept queue is full.
            self.sockets = [socket.create_server(address, backlog=0), socket.socket()]
            self.sockets[1].setblocking(False)
            self.sockets[1].connect_ex(address)
        elif state != REFUSING:
            self.sockets = [socket.create_server(address)]
            threading.Thread(target=self.serve, args=(self.sockets[0],), daemon=True).start()

    def serve(self, listener: socket.socket) -> None:
        with contextlib.suppress(OSError):  # The listener was shut down.
            while True:
                connection, _ = listener.accept()
                request = b""
                with contextlib.suppress(ConnectionError):
                    request = connection.recv(4096)
                if not request:  # A TCP health check.
                    connection.close()
                    continue
                with self.lock:
                    self.received.append(request.split()[1].decode())
                    self.held.append((connection, self.received[-1]))
                    self.answer_held()

    def answer_held(self) -> None:
        while self.held and self.state != HANGING:
            respond(self.held.pop(0)[0])

    def holding(self) -> int:
        with self.lock:
            return sum(path != HEALTH_PATH for _, path in self.held)

    def close(self) -> None:
        self.set_state(REFUSING)
        self.reservation.close()
