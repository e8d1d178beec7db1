"""A plugin that expands the scenarios of oslo.messaging's tests, because pytest ignores their load_tests function."""

import pytest


@pytest.hookimpl(tryfirst=True)
def pytest_pycollect_makeitem(collector, name, obj):
    if not isinstance(obj, type) or not getattr(obj, "scenarios", None):
        return None
    items = []
    for label, attributes in obj.scenarios:
        variant = type(f"{name}({label})", (obj,), {**attributes, "scenarios": None})
        setattr(collector.obj, variant.__name__, variant)
        items.append(collector.ihook.pytest_pycollect_makeitem(collector=collector, name=variant.__name__, obj=variant))
    return items
