// Serves SQS on a port of the loopback, from a folder, until standard input ends.
import { Server } from "node:net";
import { DatabaseSync } from "node:sqlite";
import { startFauxqs } from "fauxqs";

const [port, dataDir] = process.argv.slice(1);

// It has no option for the address, and would listen on all of them.
const listen = Server.prototype.listen;
Server.prototype.listen = function (options, ...more) {
  return listen.call(this, { ...options, host: "127.0.0.1" }, ...more);
};

// What is written survives the end of the process, and need not wait for the disk.
const { exec } = DatabaseSync.prototype;
DatabaseSync.prototype.exec = function (sql) {
  return exec.call(this, sql.replace("PRAGMA journal_mode = WAL", "$&; PRAGMA synchronous = OFF"));
};

await startFauxqs({ port: Number(port), dataDir, logger: false });
process.stdin.on("end", () => process.exit(0)).resume();
