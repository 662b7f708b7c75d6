"""Work that goes on beside the steps of a test."""

import contextlib
import threading


@contextlib.contextmanager
def repeated(pause_s, work):
    """Calls WORK again and again in a thread. PAUSE_S is a function, and gives the time before each call."""
    done = threading.Event()

    def run():
        while not done.wait(pause_s()):
            work()

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
