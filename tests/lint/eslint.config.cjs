// SPDX-License-Identifier: GPL-3.0-or-later
// lint_types.py sets NODE_PATH, which only require() honours.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
	js.configs.recommended,
	{languageOptions: {globals: globals.browser}},
	{files: ['tests/**'], languageOptions: {globals: globals.node}},
];
