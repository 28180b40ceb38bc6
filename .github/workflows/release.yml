# Publishes a version: see "Releasing" in CONTRIBUTING.md. The jobs that build restore no cache, so no other run can affect them.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

defaults:
  run:
    shell: bash # Sets pipefail.

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      registry: ${{ steps.check.outputs.registry }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
          package-manager-cache: false
      - name: Check the tag
        id: check
        run: npm run --silent release -- check "$GITHUB_REF_NAME" | tee --append "$GITHUB_OUTPUT"

  test:
    needs: check
    uses: ./.github/workflows/run-tests.yml

  package:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
          package-manager-cache: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.26"
          cache: false
      - run: npm ci
      - run: npm run build
      - run: npm run sdks
      - run: npm run docs:build
        env:
          DOCS_REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: package
          path: |
            dist/*.tgz
            dist/sdks
            dist/docs
          include-hidden-files: true
          if-no-files-found: error

  # The images contain the build host's binaries, so each architecture needs its own runner.
  images:
    needs: [check, test, package]
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write # the images
    env:
      REGISTRY: ${{ needs.check.outputs.registry }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
          package-manager-cache: false
      - run: npm ci
      - name: Log in to the registry
        run: docker login --username "$GITHUB_ACTOR" --password-stdin "${REGISTRY%%/*}" <<< "$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: npm run images -- --push "$REGISTRY" --architecture "$ARCHITECTURE"
        env:
          ARCHITECTURE: ${{ matrix.architecture }}
          # An attestation would turn the image into an index, which `docker manifest` cannot add to another one.
          BUILDX_NO_DEFAULT_ATTESTATIONS: "1"
      - run: npm run check -- compiled
      - name: Check that the images start
        run: xargs --arg-file dist/images.txt -I IMAGE docker run --rm --network none IMAGE --version
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: images-${{ matrix.architecture }}
          path: |
            dist/images.txt
            dist/*.cdx.json
          if-no-files-found: error

  # This job can write to the repository, so it installs no npm packages.
  publish:
    needs: [check, images]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write # the GitHub release
      packages: write # the multi-arch manifests
    env:
      REGISTRY: ${{ needs.check.outputs.registry }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
          package-manager-cache: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: package
          path: dist
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: images-*
          path: dist
      - name: Log in to the registry
        run: docker login --username "$GITHUB_ACTOR" --password-stdin "${REGISTRY%%/*}" <<< "$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: npm run release -- assemble "$REGISTRY"
      # The package defaults to these images, and GitHub makes a new container package private.
      - name: Check that the images are public
        if: ${{ !github.event.repository.private }}
        run: xargs --arg-file dist/release/images.txt -I IMAGE docker --config "$(mktemp -d)" manifest inspect IMAGE
      - name: Create the GitHub release
        run: gh release create "$GITHUB_REF_NAME" dist/release/* --verify-tag --generate-notes --prerelease="$PRERELEASE"
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}

  npm:
    needs: publish
    if: vars.PUBLISH_TO_NPM == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write # trusted publishing and provenance
    steps:
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
          package-manager-cache: false
      - run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --pattern 'quorumkit-*.tgz'
        env:
          GH_TOKEN: ${{ github.token }}
      - run: npm publish ./quorumkit-*.tgz --provenance --access public --tag "$DIST_TAG"
        env:
          DIST_TAG: ${{ contains(github.ref_name, '-') && 'next' || 'latest' }}
