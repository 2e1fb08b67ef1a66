"""The decorator with which the other modules change moto."""


def around(cls, name):
    """Replaces a method with the decorated function, whose first argument is the original method."""
    original = getattr(cls, name)

    def decorate(function):
        setattr(cls, name, lambda *args, **kwargs: function(original, *args, **kwargs))

    return decorate
