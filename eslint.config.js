// For test/lint-js.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  {
    ignores: ['src/**'],
    languageOptions: { sourceType: 'commonjs', globals: globals.node },
  },
  {
    files: ['src/**'],
    languageOptions: { globals: globals.browser },
    rules: {
      'eqeqeq': 'error',
      'no-eval': 'error',
      'no-shadow': 'error',
      'prefer-const': 'error',
      'no-restricted-syntax': ['error', {
        selector: 'Identifier[name=/(inner|outer|Adjacent)HTML/i], ' +
          'TemplateElement[value.raw=/innerHTML/i]',
        message: 'Names, labels and logs must stay text.',
      }],
    },
  },
];
