import pytest


@pytest.fixture
def directory(tmp_path):
    """A directory whose parents other users cannot change: /tmp is sticky, and root owns it."""
    return tmp_path
