// The servers of the test load this first. Each flush of a journal file adds one byte to the file in FLUSH_COUNTER.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const { fdatasyncSync } = fs;
const { open } = fs.promises;
const counter = fs.openSync(process.env.FLUSH_COUNTER, 'a');
const journalFiles = new Set();
const count = (fd) => void (journalFiles.has(fd) && fs.writeSync(counter, '.'));

fs.fdatasyncSync = (fd) => {
  fdatasyncSync(fd);
  count(fd);
};
fs.promises.open = async (path, ...rest) => {
  const file = await open(path, ...rest);
  const { fd, datasync } = file;
  if (String(path).includes('\\journal\\')) journalFiles.add(fd);
  else journalFiles.delete(fd);
  file.datasync = () => datasync.call(file).then(() => count(fd));
  return file;
};
syncBuiltinESMExports();
