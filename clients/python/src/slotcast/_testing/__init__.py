"""The parts of `slotcast.testing`."""
