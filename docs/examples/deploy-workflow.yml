# Deploys each push to main with GitHub Actions. Copy it to .github/workflows/, and set these in the
# repository's settings:
#
#   secret    DEPLOY_KEY      the private key of a user with the role deploy
#   secret    DB_PASSWORD     the value from your .env
#   variable  DATA_CENTER     the URL that `triton user add` has printed, with its #sha256: part
#   variable  TRITON_RELEASE  the URL of a folder with the files that triton's `make dist` writes
name: Deploy

on:
  push:
    branches: [main]

permissions:
  contents: read

concurrency: deploy # triton refuses a second deploy while one runs

jobs:
  deploy:
    runs-on: ubuntu-latest # it has docker and Compose
    steps:
      - uses: actions/checkout@v4

      - name: Install triton
        env:
          TRITON_RELEASE: ${{ vars.TRITON_RELEASE }}
        run: |
          curl -fsSL -o "$RUNNER_TEMP/install.sh" "$TRITON_RELEASE/install.sh"
          sh "$RUNNER_TEMP/install.sh" "$TRITON_RELEASE"
          echo "$HOME/.local/bin" >>"$GITHUB_PATH"

      - name: Connect
        env:
          DEPLOY_KEY: ${{ secrets.DEPLOY_KEY }}
          DATA_CENTER: ${{ vars.DATA_CENTER }}
        run: |
          umask 077
          echo "$DEPLOY_KEY" >"$RUNNER_TEMP/deploy-key"
          triton setup -k "$RUNNER_TEMP/deploy-key" -a deploy "$DATA_CENTER"

      - name: Deploy
        env:
          DB_PASSWORD: ${{ secrets.DB_PASSWORD }}
        run: |
          triton deploy --yes -p shop
