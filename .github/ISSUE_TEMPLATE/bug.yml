name: Bug report
description: Something does not work as the manual says.
body:
  - type: markdown
    attributes:
      value: Report a vulnerability privately, as SECURITY.md describes. Remove passwords and tokens from what you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the error's code, and a small program that shows the fault if you have one.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `npx fractal-tree --version` and `node --version`. During a deploy, name both releases.
    validations:
      required: true
  - type: dropdown
    id: storage
    attributes:
      label: Storage
      options:
        - A folder
        - PostgreSQL
        - PostgreSQL, with NATS for messages
        - JetStream
        - Raft
        - Memory, or a tree without storage
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of doctor
      description: >-
        Run `npx fractal-tree doctor` with `FRACTAL_TREE_STORAGE` set, or with `--tree` and `--servers` for NATS. The
        command cannot reach an application on a folder or in memory, so paste that application's warnings instead.
      render: text
