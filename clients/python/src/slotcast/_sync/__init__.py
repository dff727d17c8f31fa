"""The blocking API: a face over the asyncio one, which runs in a background thread."""
