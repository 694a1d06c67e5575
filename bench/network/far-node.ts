/** `node far-node.ts ADDRESS PEER`: the second node of rates.ts. PEER is the first one's thing. It prints its own when it serves. */
import { BenchNode } from "./bench-node.ts";
import { startServer } from "./web-server.ts";

const [address = "", peer = ""] = process.argv.slice(2);
setInterval(() => undefined, 60_000);
const node = await BenchNode.open("far", address);
const { view } = await node.joinNetwork(["10.112.2.0"]);
node.put({ "network-node/near": JSON.parse(peer) });
await startServer(node);
console.log(JSON.stringify(view));
