/** Reads what is piped into a command. */

/** Stops reading as soon as there is more than `bytesMax`, so a longer result means that the input is too long. */
export async function readPipedInput(bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > bytesMax) break;
  }
  return Buffer.concat(chunks);
}
