# SPDX-License-Identifier: Apache-2.0
"""A TCP relay on loopback that a test can cut, silence and restore: the line between a bridge and its broker."""
import contextlib
import select
import socket
import threading
import unittest
from typing import Callable, Optional

from harness import Port


class Line:
    """`connects` has the first bytes of each connection. `answer` may reply to them in the server's place."""

    def __init__(self, case: unittest.TestCase, port: int, answer: Optional[Callable[[bytes], bytes]] = None) -> None:
        self.lock, self.target, self.answer = Port(), port, answer
        self.port: int = self.lock.number
        self.listener = socket.create_server(("127.0.0.1", self.port))
        self.peers: dict[socket.socket, socket.socket] = {}
        self.fresh: set[socket.socket] = set()
        self.connects: list[bytes] = []
        self.is_cut = self.is_silent = self.has_ended = False
        self.bytes_left: Optional[int] = None       # the connections break after so many more bytes
        self.guard = threading.Lock()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()
        case.addCleanup(self._end)

    def cut(self) -> None:
        """Breaks the connections, and closes new ones at once."""
        with self.guard:
            self.is_cut = True
            self._break()

    def say(self, data: bytes) -> None:
        """Sends bytes to each client in the server's place."""
        with self.guard:
            for sock in self.peers:
                if sock.getsockname()[1] == self.port:
                    sock.sendall(data)

    def silence(self) -> None:
        """Swallows all bytes, and closes nothing."""
        with self.guard:
            self.is_silent = True

    def restore(self) -> None:
        with self.guard:
            if self.is_silent:
                self._break()
            self.is_cut = self.is_silent = False

    def _break(self) -> None:
        for sock in self.peers:
            sock.close()
        self.peers.clear()

    def _end(self) -> None:
        self.has_ended = True
        self.thread.join()
        self._break()
        self.listener.close()
        self.lock.free()

    def _accept(self) -> None:
        near = self.listener.accept()[0]
        try:
            if self.is_cut:
                raise ConnectionError
            far = socket.create_connection(("127.0.0.1", self.target))
        except OSError:
            near.close()
            return
        for sock in (near, far):
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.peers.update({near: far, far: near})
        self.fresh.add(near)

    def _pass(self, sock: socket.socket) -> None:
        with contextlib.suppress(OSError):
            data = sock.recv(65536)
            if data and sock in self.fresh:
                self.fresh.remove(sock)
                self.connects.append(data)
                if self.answer and (reply := self.answer(data)):
                    sock.sendall(reply)
                    data = b""
            if self.bytes_left is not None and len(data) > self.bytes_left:
                self.peers[sock].sendall(data[:self.bytes_left])
                self.bytes_left, data = None, b""
            elif self.bytes_left is not None:
                self.bytes_left -= len(data)
            if data:
                if not self.is_silent:
                    self.peers[sock].sendall(data)
                return
        for end in (sock,) if self.is_silent else (sock, self.peers[sock]):
            self.peers.pop(end, None)
            end.close()

    def _run(self) -> None:
        while not self.has_ended:
            with self.guard:
                watched = [self.listener, *self.peers]
            try:
                ready = select.select(watched, [], [], 0.05)[0]
            except (OSError, ValueError):       # cut() has closed one of them
                continue
            with self.guard:
                for sock in ready:
                    if sock is self.listener:
                        self._accept()
                    elif sock in self.peers:
                        self._pass(sock)
