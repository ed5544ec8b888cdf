// Turns the bytes of `docker logs --timestamps` into lines of plain text.

const HEADER = 8; // of a frame: the stream, three zeros, the length
const LINE_MAX = 16384;
// eslint-disable-next-line no-control-regex
const ESCAPES = /\x1b\[[0-?]*[ -/]*[@-~]|[\x00-\x08\x0b-\x1f]/g;

/** @typedef {{id: number, time: string, text: string, stderr: boolean}} Line */

/** @param {boolean} framed false with a terminal @param {(line: Line) => void} emit */
export function logReader(framed, emit) {
  const streams = [false, true].map((stderr) => ({ stderr, rest: '', decoder: new TextDecoder() }));
  const header = new DataView(new ArrayBuffer(HEADER));
  let filled = 0, left = framed ? 0 : Infinity, id = 0;

  /** @param {string} line @param {boolean} stderr */
  function finish(line, stderr) {
    const time = /^\d{4}-\S{15,30}Z /.exec(line)?.[0] ?? '';
    emit({ id: id++, stderr, time: time.trim(),
      text: line.slice(time.length).replace(ESCAPES, '') });
  }

  /** @param {Uint8Array} payload */
  function take(payload) {
    const stream = streams[header.getUint8(0) === 2 ? 1 : 0];
    const lines = (stream.rest + stream.decoder.decode(payload, { stream: true })).split('\n');
    stream.rest = lines[lines.length - 1].length > LINE_MAX ? '' : lines.pop() ?? '';
    for (const line of lines) finish(line, stream.stderr);
  }

  return {
    /** @param {Uint8Array} chunk */
    write(chunk) {
      for (let at = 0; at < chunk.length;) {
        if (left) {
          const payload = chunk.subarray(at, at + left);
          take(payload);
          at += payload.length;
          left -= payload.length;
        } else {
          header.setUint8(filled, chunk[at++]);
          filled = (filled + 1) % HEADER;
          if (!filled) left = header.getUint32(4);
        }
      }
    },
    end() {
      for (const { rest, stderr } of streams) if (rest) finish(rest, stderr);
    },
  };
}
