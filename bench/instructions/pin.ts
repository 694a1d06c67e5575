/** `node bench/instructions/pin.ts CHECKOUT` makes the release in that installed checkout the one that later builds are compared with. */
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { constants, zstdCompressSync } from "node:zlib";
import { bundleFile, releasedBundle } from "./count.ts";

const [, , checkout] = process.argv;
if (checkout === undefined) throw new Error("name the checkout of a release");
const params = { [constants.ZSTD_c_compressionLevel]: 19 };
writeFileSync(releasedBundle, zstdCompressSync(await bundleFile("modules.ts", resolve(checkout)), { params }));
