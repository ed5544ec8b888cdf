// Restores two functions that Node.js 23 has removed, and that npm's smartdc and manta call.
'use strict';
const util = require('util');

Object.assign(util, { isDate: util.types.isDate, isRegExp: util.types.isRegExp });
