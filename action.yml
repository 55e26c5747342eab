name: DRBD lab
description: Runs a command beside DRBD hosts that replicate on this runner, without root, and keeps what tells why it failed
inputs:
  run:
    description: The command; 'udrbd lab exec alpha -- drbdadm status' reaches the hosts
    required: true
  hosts:
    description: How many hosts have disks
    default: '2'
  options:
    description: More words for 'udrbd lab run', such as --config my.conf
    default: ''
  artifacts:
    description: Folder for logs, events, status and configuration
    default: udrbd-lab
  artifact-name:
    description: Name of the upload; by default udrbd-lab-JOB-INDEX, so that each job of a matrix has its own
    default: ''
runs:
  using: composite
  steps:
    - name: Look for Node 26
      id: node
      shell: bash
      run: |
        node "$GITHUB_ACTION_PATH/bin/check-node.cjs" || echo missing=true >>"$GITHUB_OUTPUT"
    - name: Install Node 26
      if: steps.node.outputs.missing == 'true'
      uses: actions/setup-node@v6
      with:
        node-version: 26
        package-manager-cache: false
    - name: Install udrbd
      shell: bash
      run: |
        npm --prefix "$GITHUB_ACTION_PATH" run --silent setup
        echo "$GITHUB_ACTION_PATH/bin" >>"$GITHUB_PATH"
    - name: Run the command in a lab
      shell: bash
      env:
        LAB_COMMAND: ${{ inputs.run }}
        LAB_HOSTS: ${{ inputs.hosts }}
        LAB_OPTIONS: ${{ inputs.options }}
        LAB_ARTIFACTS: ${{ inputs.artifacts }}
      run: |
        udrbd lab run --hosts "$LAB_HOSTS" $LAB_OPTIONS --artifacts "$LAB_ARTIFACTS" -- bash -eo pipefail -c "$LAB_COMMAND"
    - name: Keep what tells why
      if: failure()
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact-name || format('udrbd-lab-{0}-{1}', github.job, strategy.job-index) }}
        path: ${{ inputs.artifacts }}
