/** `npm start`: install, build, bootstrap a real three-member cluster on this machine, and show it. */
import { join } from "node:path";
import { install, root, run } from "./install.js";

const file = process.argv[2] ?? "fixtures/clusters/start.toml";

install();
run("the build", [".ci/build.ts"]);
run("the bootstrap", ["packages/cli/dist/aether.js", "cluster", "bootstrap", "--config", file]);
run("the status", ["packages/cli/dist/aether.js", "cluster", "status"]);
console.log("\nThe traffic of services comes in here:\n");
run("opening the entrances", ["packages/cli/dist/aether.js", "entrance", "open", "--all"]);

console.log(`
This is a real cluster: three nodes, each member and agent, mutual TLS, a replicated log on disk. To type aether in this terminal:

  export PATH="${join(root, "node_modules", ".bin")}:$PATH"

What to try next:

  aether run fixtures/workloads/hello.toml        nodes bid for a web server; prints its URL
  aether workload auction show hello              who bid what
  aether events                                   every event that made it so
  aether setting set cpu_warning 0.8              write something
  aether cluster status --watch                   … in a second terminal, then kill the leader:
  kill -9 $(aether cluster status -o json | node -pe 's=JSON.parse(fs.readFileSync(0));s.members.find(m=>m.name===s.leader).pid')
  aether cluster start                            bring the dead member back
  aether cluster scale --members 5                grow it
  aether cluster scale --agents 2                 add two nodes that do not vote
  aether agent token create                       let another box join
  aether node top                                 load, memory and disks
  aether node drain n2 && aether node shutdown n2
  aether audit verify                             prove the log
  aether cluster destroy                          end it and remove its data
`);
console.log("The dashboard is here. The link works once, for 10 minutes; `aether dashboard` makes a new one.\n");
run("the link to the dashboard", ["packages/cli/dist/aether.js", "dashboard", "--print", "--direct"]);
