# Deploys each push to main with GitHub Actions. Copy it to .github/workflows/, and set these in the
# repository's settings:
#
#   secret    DEPLOY_KEY      the private key of a user with the role deploy
#   secret    DB_PASSWORD     the value from your .env
#   variable  DATA_CENTER     the URL that `triton user add` has printed, with its #sha256: part
#   variable  GET_TRITON      the long line that it has printed, with its parentheses
name: Deploy

on:
  push:
    branches: [main]

permissions:
  contents: read

concurrency: deploy # so that the deploys begin in the order of their pushes

jobs:
  deploy:
    runs-on: ubuntu-latest # it has docker and Compose; for arm64 servers, ubuntu-24.04-arm
    steps:
      - uses: actions/checkout@v6

      - name: Install triton
        env:
          GET_TRITON: ${{ vars.GET_TRITON }}
        run: |
          sh -c "$GET_TRITON"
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
