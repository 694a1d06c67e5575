/** `npm start`: install, build, bootstrap a real three-member cluster on this machine, and show it. */
import { join } from "node:path";
import { install, root, run } from "./install.js";

const file = process.argv[2] ?? "fixtures/clusters/start.toml";

install();
run("the build", ["scripts/build/build.ts"]);
run("the bootstrap", ["packages/cli/dist/aether.js", "cluster", "bootstrap", "--config", file]);
run("the status", ["packages/cli/dist/aether.js", "cluster", "status"]);
console.log("\nThe traffic of services comes in here:\n");
run("opening the entrances", ["packages/cli/dist/aether.js", "ingress", "open", "--all"]);

console.log(`
This is a real cluster: three nodes, each member and agent, mutual TLS, a replicated log on disk. To type aether in this terminal:

  export PATH="${join(root, "node_modules", ".bin")}:$PATH"

What to try next:

  aether run fixtures/workloads/hello.toml        nodes bid for a web server; prints its URL
  aether workload auction show hello              the bid of each node
  aether events                                   the events in the log
  aether setting set cpu_warning 0.8              change a setting
  aether cluster status --watch                   … in a second terminal, then kill the leader:
  kill -9 $(aether cluster status -o json | node -pe 's=JSON.parse(fs.readFileSync(0));s.members.find(m=>m.name===s.leader).pid')
  aether cluster start                            bring the dead member back
  aether cluster scale --members 5                grow to five members
  aether cluster scale --agents 2                 add two nodes that do not vote
  aether agent token create                       let another host join
  aether node top                                 load, memory and disks
  aether node drain n2 && aether node shutdown n2
  aether cluster audit verify                     verify the log's audit chain
  aether cluster destroy                          stop the cluster and remove its data
`);
console.log("The dashboard is here. The link works once, for 10 minutes; `aether dashboard` makes a new one.\n");
run("the link to the dashboard", ["packages/cli/dist/aether.js", "dashboard", "--print", "--direct"]);
