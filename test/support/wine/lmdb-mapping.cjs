// Every Node under Wine loads this first. It applies lmdb-mapping.c as soon as LMDB's add-on is loaded.
const loadAddOn = require.extensions['.node'];
require.extensions['.node'] = (addOn, file) => {
  loadAddOn(addOn, file);
  if (/@lmdb\b/.test(file)) {
    process.env.WINE_LMDB_FILE = file;
    process.dlopen({ exports: {} }, __filename.replace(/cjs$/, 'node'));
  }
};
