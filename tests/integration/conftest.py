import pytest


@pytest.fixture
def directory(tmp_path):
    """A folder whose parents other users cannot change. pytest's folders are in /tmp, which is sticky and
    owned by root."""
    return tmp_path
