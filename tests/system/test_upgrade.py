"""A package manager installs another build while the sidecar runs."""

import os
import shutil
import signal

from members.sidecars import LIBEXEC, wait_for


def test_running_sidecar_keeps_its_old_helpers(group):
    """The old helpers stay in use until the sidecar restarts, so sidecar and helpers always come from one
    build."""
    m = group.add(1, restarts=1)
    libexec = m.dir / "libexec"
    libexec.mkdir()
    for name in ("galera-lease-guardian", "galera-lease-launch", "galera-lease-process"):
        shutil.copy(LIBEXEC / name, libexec)
    m.options["libexec_dir"] = str(libexec)
    group.init().start()
    group.wait_leader()
    wait_for("a controller", m.starts, 5)
    for name in ("galera-lease-guardian", "galera-lease-launch"):
        (libexec / "new").write_text("#!/bin/sh\nexit 9\n")
        (libexec / "new").chmod(0o755)
        (libexec / "new").rename(libexec / name)
    os.kill(m.guardian(), signal.SIGKILL)
    wait_for("its guardian", lambda: m.status()["guardian"], 5)
    os.kill(m.starts()[-1][0], signal.SIGKILL)
    wait_for("the next start", lambda: len(m.starts()) == 2, 10)
    assert group.wait_leader(5) is m  # the controller acts before its promote hook has ended
