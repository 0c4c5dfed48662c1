"""`cargo xtask bench questions`: an imported shop, and a grammar of random questions about it."""
