import t from "tap";
import { parseOptionFile, unquoteOptionValue } from "../../../../src/mysql/config/option-file.ts";

/** Which settings a server of 9.7 takes from a file: `name=value`, or the name alone. */
function taken(text: string): string[] {
  return parseOptionFile(text, "9.7").options.map(({ name, value }) =>
    value === undefined ? name : `${name}=${unquoteOptionValue(value)}`
  );
}

t.test("parseOptionFile() reads the same options as mysqld", (t) => {
  const cases: [what: string, text: string, expected: string[]][] = [
    ["groups of the server", "[mysqld]\na=1\n[server]\nb=2\n[client]\nc=3", ["a=1", "b=2"]],
    ["a group in upper case", "[MYSQLD]\na=1", ["a=1"]],
    ["a space after the group's name, not before it", "[mysqld ]\na=1\n[ mysqld]\nb=2", ["a=1"]],
    ["only its own series", "[mysqld-9.7]\na=1\n[mysqld-8.0]\nb=2\n[mysqld-9]\nc=3", ["a=1"]],
    ["a comment after a flag", "[mysqld]\nskip-name-resolve # DNS is slow", ["skip-name-resolve"]],
    ["a comment after a value", "[mysqld]\na = 1 # one", ["a=1"]],
    ["a # in quotes", '[mysqld]\na = "x # y" # z', ["a=x # y"]],
    ["a semicolon after a value does not start a comment", "[mysqld]\na=1;2", ["a=1;2"]],
    ["comment lines", "[mysqld]\n# a=1\n  ;b=2\n\nc=3", ["c=3"]],
    ["repeated settings, in their order", "[mysqld]\na=1\na=2", ["a=1", "a=2"]],
    ["escapes", "[mysqld]\na='it\\'s\\sone\\\\ \\q'", ["a=it's one\\ \\q"]],
    ["an empty value", "[mysqld]\na=\nb=''", ["a=", "b="]],
    ["CRLF and CR line endings", "[mysqld]\r\na=1\rb=2\r\n", ["a=1", "b=2"]],
    ["a byte order mark", "\uFEFF[mysqld]\na=1", ["a=1"]],
    ["a Latin-1 comment", "[mysqld]\n# M\uFFFDller\na=1", ["a=1"]],
    ["a Latin-1 comment after a value", "[mysqld]\na=1 # M\uFFFDller", ["a=1"]],
    ["nothing", "", []],
  ];
  for (const [what, text, expected] of cases) t.strictSame(taken(text), expected, what);
  t.end();
});

t.test("parseOptionFile() names the line that has no effect", (t) => {
  const cases: [text: string, line: number, message: RegExp, fatal: boolean][] = [
    ["# mine\nmax_connections=500", 2, /no group: put a line \[mysqld\] above/, true],
    ["[mysqld\na=1", 1, /has no \]/, true],
    ["[mysqld]\nport : 3306", 2, /write NAME or NAME=VALUE/, true],
    ["[mysqld]\nmax_connections 500", 2, /write NAME or NAME=VALUE/, true],
    [String(Buffer.from("\uFEFF[mysqld]\r\na=1", "utf16le")), 1, /UTF-16: save .* as UTF-8/, true],
    ["[mysqld]\n=5", 2, /write NAME or NAME=VALUE/, true],
    ["[mysqld]\ninit_connect='M\uFFFDller'", 2, /not UTF-8/, true],
    [
      "[mysqld]\n!includedir /etc/mysql/conf.d/",
      2,
      /copy the settings of the included file/,
      false,
    ],
  ];
  for (const [text, line, message, fatal] of cases) {
    const { remarks } = parseOptionFile(text, "9.7");
    t.match(remarks, [{ line, message, fatal }], text);
    t.equal(remarks.length, 1, text);
  }
  t.end();
});

t.test("lines in other programs' groups are not checked", (t) => {
  t.strictSame(parseOptionFile("[mysqldump]\nsome thing : else\n", "9.7").remarks, []);
  t.end();
});

t.test("a misspelt [mysqld] is reported", async (t) => {
  const remarksOn = (group: string) => parseOptionFile(`[${group}]\na=1`, "9.7").remarks;
  for (const group of ["mysqdl", "myslqd", "msyqld", "mysqldd", " mysqld"]) {
    t.match(remarksOn(group), [{ line: 1, message: /write \[mysqld\]/, fatal: false }], group);
  }
  for (const group of ["MYSQLD", "mysql", "mysqld_safe", "mysqld-8.0", "mysqld2", "myisamchk"]) {
    t.strictSame(remarksOn(group), [], group);
  }
});
