// One text in the encodings and line ends that editors and shells produce, for `test.each`.

export function savedForms(text: string): [name: string, bytes: Buffer][] {
  const windows = text.replaceAll("\n", "\r\n");
  return [
    ["UTF-8 with a byte order mark", Buffer.from(`\uFEFF${text}`)],
    ["CRLF", Buffer.from(windows)],
    ["CR", Buffer.from(text.replaceAll("\n", "\r"))],
    ["UTF-16LE with a byte order mark", Buffer.from(`\uFEFF${windows}`, "utf16le")],
    ["UTF-16BE with a byte order mark", Buffer.from(`\uFEFF${text}`, "utf16le").swap16()],
    ["UTF-16LE", Buffer.from(text, "utf16le")],
    ["UTF-16BE", Buffer.from(text, "utf16le").swap16()],
  ];
}
