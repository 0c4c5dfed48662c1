// The seed of property tests: `TAGMA_SEED`, or else `TAGMA_RUN_SEED`, or else a fixed one.
import * as fc from "fast-check";

const seed = process.env.TAGMA_SEED ?? process.env.TAGMA_RUN_SEED ?? 20_240_229;

fc.configureGlobal({ seed: Number(seed) });
