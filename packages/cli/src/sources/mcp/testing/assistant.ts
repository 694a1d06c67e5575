/** An assistant without a model: the client of the protocol's official SDK. */
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport, type StdioServerParameters } from "@modelcontextprotocol/sdk/client/stdio.js";
import type { Answer } from "../answer.ts";

export class Assistant {
  readonly client = new Client({ name: "test", version: "1" });

  /** Starts `aether mcp`, and resolves with its process id. */
  async start(server: StdioServerParameters): Promise<number> {
    const transport = new StdioClientTransport(server);
    await this.client.connect(transport);
    return transport.pid as number;
  }

  async call(name: string, input: Record<string, unknown> = {}): Promise<Answer> {
    const { content, isError } = await this.client.callTool({ name, arguments: input });
    return {
      text: (content as readonly { readonly text: string }[]).map(({ text }) => text).join(""),
      isError: isError === true,
    };
  }

  /** The text between the marks. Throws on an error, and on an answer without marks. */
  async read(name: string, input?: Record<string, unknown>): Promise<string> {
    const { text, isError } = await this.call(name, input);
    const [, , inner] = /^<(untrusted-\w+)>\n(.*)\n<\/\1>$/ms.exec(text) ?? [];
    if (isError || inner === undefined) throw new Error(`${name} ${JSON.stringify(input)} has answered:\n${text}`);
    return inner;
  }
}
